/** A program that is hot-reloaded, as in development servers: its module is evaluated a second time. */
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { afterEach, expect, test, vi } from 'vitest';
import type { Agent, JoinOptions } from '../../src/index.ts';
import { withFleets } from '../support/fleets.ts';
import { withServer } from '../support/nats-server.ts';
import { PATIENCE_MS } from '../support/until.ts';

const require = createRequire(import.meta.url);
const lib = join(import.meta.dirname, '../../dist/lib');
const server = withServer();
const { client, freshName } = withFleets(server);
const agents: Agent[] = [];
afterEach(async () => {
  await Promise.all(agents.splice(0).map((agent) => agent.leave().catch(() => undefined)));
});

type Join = (options: Omit<JoinOptions, 'id'> & { readonly id?: string }) => Promise<Agent>;

/** Evaluates the package again, and returns a function that joins with that copy. */
function evaluate(): Join {
  for (const file of Object.keys(require.cache))
    if (file.startsWith(lib)) Reflect.deleteProperty(require.cache, file);
  const { joinFleet } = require(join(lib, 'index.cjs')) as {
    joinFleet: (given: JoinOptions) => Promise<Agent>;
  };
  return async (options) => {
    const agent = await joinFleet({ servers: server().url, handleSignals: false, id: 'ada', ...options });
    agents.push(agent);
    return agent;
  };
}

/** Joins with a copy of the package that is evaluated for this call alone. */
const load: Join = (options) => evaluate()(options);

test('an agent with new code replaces the old one, which finishes its running tasks', async () => {
  const fleet = freshName();
  let finish: (result: string) => void = () => undefined;
  let begin = (): void => undefined;
  const begun = new Promise<void>((resolve) => (begin = resolve));
  const slow = (): Promise<string> => {
    begin();
    return new Promise((resolve) => (finish = resolve));
  };
  const old = await load({ fleet, tasks: { slow, work: () => 'old' } });
  const caller = await client(fleet);
  const running = await caller.submit({ type: 'slow' });
  await begun;
  const loading = load({ fleet, tasks: { work: () => 'new' } });
  await vi.waitFor(
    async () => expect(await caller.agent('ada')).toMatchObject({ state: 'draining' }),
    PATIENCE_MS,
  );
  finish('by the old code');
  const fresh = await loading;

  await expect(old.ended).rejects.toMatchObject({ code: 'REPLACED' });
  await expect(old.fleet.status()).rejects.toMatchObject({ code: 'REPLACED' });
  expect(await running.result()).toBe('by the old code');
  expect(await (await caller.submit({ type: 'work' })).result()).toBe('new');
  expect(await caller.task(running.id)).toMatchObject({ attempt: 1 });
  expect(fresh.state).toContain('active');
});

test('the new code reruns a task that the old code did not finish in time, and the log names it', async () => {
  const fleet = freshName();
  const warnings: object[] = [];
  const ignore = (): void => undefined;
  const log = {
    debug: ignore,
    info: ignore,
    error: ignore,
    warn: (what: object) => void warnings.push(what),
  };
  let begin = (): void => undefined;
  const begun = new Promise<void>((resolve) => (begin = resolve));
  const never = (): Promise<string> => {
    begin();
    return new Promise(() => undefined);
  };
  await load({ fleet, log, settings: { leaveGraceMs: 1_000 }, tasks: { work: never } });
  const caller = await client(fleet);
  const task = await caller.submit({ type: 'work' });
  await begun;
  await load({ fleet, tasks: { work: () => 'new' } });
  expect(await task.result()).toBe('new');
  expect(warnings).toContainEqual({ tasks: [task.id] });
});

test('when two agents join at once, the later one stays', async () => {
  const fleet = freshName();
  await load({ fleet, id: 'leader' });
  const [earlier, later] = await Promise.allSettled([load({ fleet }), load({ fleet })]);
  if (earlier.status === 'fulfilled')
    await expect(earlier.value.ended).rejects.toMatchObject({ code: 'REPLACED' });
  else expect(earlier.reason).toMatchObject({ code: 'REPLACED' });
  expect(later).toMatchObject({ status: 'fulfilled' });
});

test('a join replaces the old agent also if the package is evaluated again while it connects', async () => {
  const fleet = freshName();
  const old = await load({ fleet });
  const joining = load({ fleet });
  // The join has not yet loaded the agent's code, so it gets that code, and its error classes, from this copy.
  evaluate();
  expect((await joining).state).toContain('active');
  await expect(old.ended).rejects.toMatchObject({ code: 'REPLACED' });
});

test('a reload that adds a version leaves a begun workflow on its handler', async () => {
  const fleet = freshName();
  const versions = (...numbers: number[]) =>
    numbers.map((version) => ({
      type: 'order',
      version,
      handler: (_, { receive }) => receive('go').then(() => version),
    }));
  await load({ fleet, tasks: versions(1) });
  const caller = await client(fleet);
  const begun = await caller.submit({ type: 'order' });
  await vi.waitFor(async () => expect(await begun.status()).toBe('suspended'), PATIENCE_MS);
  await load({ fleet, tasks: versions(1, 2) });
  const tasks = [begun, await caller.submit({ type: 'order' })];
  for (const task of tasks) await task.send('go');
  expect(await Promise.all(tasks.map((task) => task.result()))).toEqual([1, 2]);
});
