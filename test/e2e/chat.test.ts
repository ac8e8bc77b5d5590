/** The chat example in a real browser, against a mock model, while its processes are killed and replaced. */
import { createHash } from 'node:crypto';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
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
  if (folder !== undefined) await page.screenshot({ path: join(folder, `${name}.png`) });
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

test.skipIf(hasNoBrowser)(
  'the page shows the exact conversation through reloads, kills and a deployment, and nothing saved is repeated',
  { timeout: 5 * PATIENCE_MS },
  async () => {
    const model = await startModel([5, 10, 15, 20]);
    const origin = `http://127.0.0.1:${await freePort()}`;
    const { document: fleet } = await startUp([
      '--agents',
      '2',
      '--http',
      String(await freePort()),
      '--cors',
      origin,
      ...patientWords(probingSettings),
    ]);
    const agents: Running[] = [];
    const startAgent = (MODEL_NAME: string): void =>
      void agents.push(startExample('agent', { NATS_URL: fleet.servers, MODEL_URL: model.url, MODEL_NAME }));
    startAgent('old');
    await startExample('server', { CONCLAVE_URL: fleet.http, PORT: new URL(origin).port }).line(/^Open/);

    const browser = await launchBrowser();
    onTestFinished(() => browser.close());
    const page = await browser.newPage({ viewport: { width: 900, height: 700 } });
    page.setDefaultTimeout(PATIENCE_MS);
    const errors: string[] = [];
    page.on('pageerror', ({ message }) => errors.push(message));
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
    await shows(...upTo(15), 'Round 15 ');
    await page.reload();
    await shows(...upTo(15), 'Round 15 ');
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
    await page.getByText('{"refunded":3}').waitFor();
    await page.reload();
    await page.getByRole('button', { name: 'Deny' }).click();
    texts.push(
      ...upTo(ROUNDS),
      'Round 30 of many.',
      'Results: The call was not approved. and {"refunded":3}',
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
