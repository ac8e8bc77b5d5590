/** A typed task that is retried when it fails, and a test for it that needs no NATS and no real time. */
import { expect, test } from 'vitest';
import { z } from 'zod';
import { defineTask } from 'conclave';
import { simulateFleet } from 'conclave/testing';

const fetchPage = defineTask('fetch_page', {
  payload: z.object({ url: z.url() }),
  result: z.object({ bytes: z.number() }),
  defaults: { maxRetries: 5, runTimeoutMs: 30_000 },
});

/** For `tasks` of `joinFleet`. How to download is an argument, so that a test can bring its own way. */
const pageFetcher = (download: (url: string) => Promise<string>) =>
  fetchPage.handle(async ({ payload }) => ({ bytes: (await download(payload.url)).length }));

test('fetches a page on the third attempt after two server failures', async () => {
  const { joinFleet, connectFleet } = simulateFleet({ seed: 1 });
  const answers = ['down', 'down', 'hello'];
  const download = async () => {
    const answer = answers.shift() ?? '';
    if (answer === 'down') throw new Error('503');
    return answer;
  };
  await joinFleet({ id: 'ada', tasks: [pageFetcher(download)] });
  const fleet = await connectFleet();

  const task = await fleet.submit(fetchPage, { url: 'https://example.org' });
  expect(await task.result()).toEqual({ bytes: 5 });
  expect(await task.outcome()).toMatchObject({ status: 'completed', attempt: 3 });
});
