/** The chat example in a real browser, against a mock model, while its processes are killed and replaced. */
import { createHash } from 'node:crypto';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { connectFleet } from '../../src/index.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { answerOf, startConclave, startUp, type Running } from '../support/command.ts';
import { root } from '../support/docs.ts';
import { startFakeModel, type Answer } from '../support/fake-model.ts';
import { freePort } from '../support/free-port.ts';
import { probingSettings } from '../support/patient-settings.ts';
import { PATIENCE_MS, until } from '../support/until.ts';
import { hasNoBrowser, launchBrowser, patientWords } from './console-session.ts';

const ROUNDS = 30;
const rounds = Array.from({ length: ROUNDS }, (_, i) => i);
/** Incompressible, and the same in every run. */
const picture = createHash('shake256', { outputLength: 5_000_000 }).digest();
const startExample = (name: string, env: Record<string, string>): Running =>
  startConclave([], { program: join(root, `dist/examples/chat/${name}.js`), env });

/** Keeps screenshots in the folder that `CHAT_PICTURES` names. */
async function shoot(page, name: string): Promise<void> {
  const folder = process.env['CHAT_PICTURES'];
  if (folder === undefined) return;
  for (const [look, colorScheme, width] of [
    ['phone', 'light', 375],
    ['dark', 'dark', 900],
    ['light', 'light', 900],
  ]) {
    await page.emulateMedia({ colorScheme });
    await page.setViewportSize({ width, height: 700 });
    await page.screenshot({ path: join(folder, `${name}-${look}.png`) });
  }
}

/** The model stalls in the middle of its first answer in these rounds, until the test lets it go on. */
async function startModel(stalling: readonly number[]) {
  const asked: { round: number; model: string }[] = [];
  const stalled = new Map<number, { answer: Answer; goOn: () => void }>();
  const url = await startFakeModel(async ({ model, messages }, answer) => {
    const { content } = messages.findLast(({ role }) => role === 'user')!;
    const round = messages.filter(({ role }) => role === 'assistant').length;
    if (content === 'Check my orders.') asked.push({ round, model });
    if (typeof content !== 'string') {
      const isWhole = JSON.stringify(content).includes(`;base64,${picture.toString('base64')}"`);
      answer.say(`The picture is ${isWhole ? 'whole' : 'damaged'}.`);
    } else if (content !== 'Check my orders.')
      answer.say(`${content} You began with: ${messages[1].content as string}`);
    else if (round > ROUNDS)
      answer.say(
        `Results: ${messages
          .slice(-2)
          .map((each) => each.content as string)
          .join(' and ')}`,
      );
    else {
      answer.say(`Round ${round} `);
      if (stalling.includes(round) && !stalled.has(round))
        await new Promise<void>((goOn) => stalled.set(round, { answer, goOn }));
      answer.say('of many.');
      if (round < ROUNDS) answer.callTool('findOrder', { order: round });
      else for (const order of [1, 3]) answer.callTool('refund', { order });
    }
  });
  const stall = async (round: number) => {
    await until(() => stalled.has(round));
    return stalled.get(round)!;
  };
  return { url, asked, stall };
}

/** Starts a fleet, the example's agent and backend, and a browser. */
async function startChat(modelUrl: string, electable: number) {
  const origin = `http://127.0.0.1:${await freePort()}`;
  const { document: fleet } = await startUp([
    '--agents',
    String(electable),
    '--http',
    String(await freePort()),
    '--cors',
    origin,
    ...patientWords(probingSettings),
  ]);
  const agents: Running[] = [];
  const startAgent = (MODEL_NAME: string): void =>
    void agents.push(startExample('agent', { NATS_URL: fleet.servers, MODEL_URL: modelUrl, MODEL_NAME }));
  startAgent('old');
  await startExample('server', { CONCLAVE_URL: fleet.http, PORT: new URL(origin).port }).line(/^Open/);

  const browser = await launchBrowser();
  onTestFinished(() => browser.close());
  const page = await browser.newPage({ viewport: { width: 900, height: 700 } });
  page.setDefaultTimeout(PATIENCE_MS);
  const errors: string[] = [];
  page.on('pageerror', ({ message }) => errors.push(message));
  return { origin, fleet, agents, startAgent, page, errors };
}

test.skipIf(hasNoBrowser)(
  'the page shows the exact conversation through reloads, kills and a deployment, and nothing saved is repeated',
  { timeout: 5 * PATIENCE_MS },
  async () => {
    const model = await startModel([5, 10, 15, 20]);
    const { origin, fleet, agents, startAgent, page, errors } = await startChat(model.url, 2);
    const texts: string[] = [];
    const shows = (...open: string[]) =>
      expect
        .poll(() => page.locator('[role=log] p').allTextContents(), { timeout: PATIENCE_MS })
        .toEqual([...texts, ...open]);
    const upTo = (round: number) => rounds.slice(0, round).map((each) => `Round ${each} of many.`);
    const ask = async (question: string): Promise<void> => {
      await page.getByLabel('Question').fill(question);
      await page.getByRole('button', { name: 'Send' }).click();
      texts.push(question);
    };
    await page.goto(origin);
    await ask('Check my orders.');

    const broken = await model.stall(5);
    broken.answer.say('is false');
    await shows(...upTo(5), 'Round 5 is false');
    await page.reload();
    await shows(...upTo(5), 'Round 5 is false');
    await shoot(page, 'streaming');
    broken.answer.reset();

    (await model.stall(10)).answer.say('is lost');
    await shows(...upTo(10), 'Round 10 is lost');
    agents[0].signal('SIGKILL');
    startAgent('old');

    const duringElection = await model.stall(15);
    await shows(...upTo(15), 'Round 15');
    await page.reload();
    await shows(...upTo(15), 'Round 15');
    const { leader } = await answerOf<{ leader: string }>(['status', '--servers', fleet.servers]);
    process.kill(fleet.agents.find(({ id }) => id === leader)!.pid, 'SIGKILL');
    duringElection.goOn();

    const duringDeployment = await model.stall(20);
    startAgent('new');
    agents[1].signal('SIGTERM');
    duringDeployment.goOn();
    await agents[1].ended;

    const approve = page.getByRole('button', { name: 'Approve' });
    await approve.nth(1).waitFor();
    await page.reload();
    await approve.nth(1).waitFor();
    await shoot(page, 'approvals');
    await approve.nth(1).click();
    await page.locator('.tool.output-available', { hasText: 'Refunded' }).waitFor();
    await page.reload();
    await page.getByRole('button', { name: 'Deny' }).click();
    texts.push(
      ...upTo(ROUNDS),
      'Round 30 of many.',
      'Results: Error: The call was not approved. and {"refunded":3}',
    );
    await shows();

    await page
      .getByLabel('File')
      .setInputFiles({ name: 'parcel.png', mimeType: 'image/png', buffer: picture });
    await ask('Is it whole?');
    texts.push('The picture is whole.');
    await shows();
    await shoot(page, 'file');

    // The eleventh turn is the successor's.
    for (let turn = 3; turn <= 11; turn += 1) {
      await ask(`Turn ${turn}.`);
      texts.push(`Turn ${turn}. You began with: Check my orders.`);
      await shows();
    }
    await page.reload();
    await shows();
    expect(await page.locator('.file').allTextContents()).toEqual(['parcel.png']);
    expect(await page.locator('.tool.output-available').count()).toBe(ROUNDS + 1);
    expect(await page.locator('.tool.output-denied').count()).toBe(1);
    expect(errors).toEqual([]);

    const chats = await answerOf<{ tasks: object[] }>([
      'tasks',
      '--type',
      'chat',
      '--servers',
      fleet.servers,
    ]);
    expect(chats.tasks).toHaveLength(2);
    // A call is saved before the next begins, so only the latest may be made again.
    const order = model.asked.map(({ round }) => round);
    expect(order).toEqual(order.toSorted((a, b) => a - b));
    expect(order.filter((round) => round >= ROUNDS)).toEqual([ROUNDS, ROUNDS + 1]);
    expect(model.asked.at(-1)?.model).toBe('new');
    expect(
      agents
        .flatMap(({ lines }) => lines)
        .flatMap((line) => /^(looking|refunding).*? \d+/.exec(line)?.[0] ?? []),
    ).toEqual([...rounds.map((round) => `looking up order ${round}`), 'refunding order 3']);
  },
);

const TURNS = 200;
/** About 2.3 KB, in 60 chunks. */
const longAnswer = `${'Your-parcel-is-on-its-way-to-the-depot '.repeat(59)}now.`;
const richAnswer = `Order **7** was lost. You can choose:

| Option | Takes |
| --- | --- |
| A new parcel | 3 days |
| A refund | 1 day |

- Quote \`LOST-7\` in [the form](/form).
- <b>HTML</b>, ![an image](/pixel) and [a script](javascript:void(0)) do nothing.`;

test.skipIf(hasNoBrowser)(
  'the page stops, regenerates, edits and runs a tool, and loads 200 turns newest first',
  { timeout: 5 * PATIENCE_MS },
  async () => {
    let stories = 0;
    const url = await startFakeModel(async ({ messages }, answer) => {
      const { role, content } = messages.at(-1)!;
      if (role === 'tool') answer.say(richAnswer);
      else if (content === 'Where is order 7?') {
        answer.callTool('localTime', {});
        answer.callTool('findOrder', { order: 7 });
      } else if (content === 'Refund it.') answer.callTool('refund', { order: 7 });
      else if (content === 'Is anyone there?') answer.refuse();
      else if (content !== 'Tell a story.') answer.say(longAnswer);
      else {
        answer.say(`Story ${(stories += 1)} begins`);
        await answer.closed;
      }
    });
    const { origin, fleet, page, errors } = await startChat(url, 1);
    const click = (name: string) => page.getByRole('button', { name }).last().click();
    const sees = (text: string) => page.getByText(text, { exact: true }).waitFor();
    const ask = async (question: string): Promise<void> => {
      await page.getByLabel('Question').fill(question);
      await page.keyboard.press('Enter');
    };
    await page.goto(origin);
    await ask('Tell a story.');
    await sees('Story 1 begins');
    await click('Stop');
    await sees('Stopped');
    await click('Regenerate');
    await sees('Story 2 begins');
    await click('Edit');
    await page.getByLabel('Your message').fill('Where is order 7?');
    await shoot(page, 'edit');
    await click('Save');
    await page.getByRole('button', { name: 'Regenerate' }).waitFor();
    await shoot(page, 'markdown');
    await ask('Is anyone there?');
    await sees('Try again');
    await ask('Refund it.');
    await sees('Approve');
    await Promise.all([page.waitForResponse(/messages/), ask('How long does it take?')]);
    await page.reload();
    await sees('Waits for the answer above');
    await shoot(page, 'queued');
    const log = page.getByRole('log');
    expect(await log.locator('.user p').allTextContents()).toEqual([
      'Where is order 7?',
      'Is anyone there?',
      'Refund it.',
      'How long does it take?',
    ]);
    expect(await log.getByRole('alert').allTextContents()).toEqual(['Sorry, that did not work.']);
    expect(await log.locator('.tool').first().textContent()).toContain('GMT');
    expect(await log.locator('td').count()).toBe(4);
    expect(await log.locator('b, img, [href^=javascript]').count()).toBe(0);

    await click('New chat');
    await page.waitForURL(/chat=/);
    await sees('Send');
    const address = page.url();
    const [user] = await page.context().cookies();
    await page.goto('about:blank');
    const client = await connectFleet({ servers: fleet.servers, log: silentLog });
    onTestFinished(() => client.close());
    const named = client.named('chat', `${user.value}-${new URL(address).searchParams.get('chat')}`);
    const questions = Array.from({ length: TURNS }, (_, i) => `Question ${i + 1}`);
    for (const text of questions)
      await named.send({ type: 'question', id: text, parts: [{ type: 'text', text }] }, { orStart: [] });
    let answered = 0;
    for await (const { value } of named.output({ chain: true }))
      if (value?.type === 'finish' && (answered += 1) === TURNS) break;

    const downloaded = await countBytes(page, fleet.http);
    // The latest turn must appear without the later pages. Otherwise the count would depend on the speed of rendering.
    let pages = 0;
    let release;
    const released = new Promise((resolve) => (release = resolve));
    await page.route(/\/turns\?/, async (route) => {
      if ((pages += 1) > 2) await released;
      await route.continue();
    });
    await page.goto(address);
    await sees(`Question ${TURNS}`);
    expect(await log.locator('p').last().textContent()).toBe(longAnswer);
    const untilLatest = downloaded();
    release();
    await sees('Question 1');
    const texts = questions.flatMap((question) => [question, longAnswer]);
    expect(await log.locator('p').allTextContents()).toEqual(texts);
    const { length } = texts.join('');
    process.stdout.write(
      `${TURNS} turns with ${length} bytes of text: the latest after ${untilLatest} bytes, all after ${downloaded()}\n`,
    );
    expect(untilLatest).toBeLessThanOrEqual(200_000);
    expect(downloaded()).toBeGreaterThan(length);
    expect(downloaded()).toBeLessThanOrEqual(3 * length);
    expect(errors).toEqual([]);
  },
);

/** Counts the bodies that the page receives from this server, also those of streams that stay open. */
async function countBytes(page, url: string): Promise<() => number> {
  const session = await page.context().newCDPSession(page);
  const requests = new Set<string>();
  let bytes = 0;
  session.on(
    'Network.requestWillBeSent',
    ({ requestId, request }) => request.url.startsWith(url) && requests.add(requestId),
  );
  session.on(
    'Network.dataReceived',
    ({ requestId, dataLength }) => (bytes += requests.has(requestId) ? dataLength : 0),
  );
  await session.send('Network.enable');
  return () => bytes;
}
