/** This release's client and agent under a real leader of release 0.2.0. */
import { createRequire } from 'node:module';
import { expect, onTestFinished, test } from 'vitest';
import * as current from '../../src/index.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { withServer } from '../support/nats-server.ts';
import { oldRelease } from '../support/old-release.ts';

const release = await oldRelease('0.2.0');
const server = withServer();

test.skipIf(release === null)(
  'under an older leader, task options fall back or say what to upgrade',
  async () => {
    const old = createRequire(import.meta.url)(release?.index ?? '') as typeof current;
    const address = { servers: server().url, log: silentLog };
    const leader = await old.joinFleet({ ...address, id: 'old' });
    const work: current.Handler = ({ attempt }, { write, log }) => {
      write(attempt);
      log('line');
      if (attempt === 1) throw new current.RetryLater({ afterMs: 3_600_000, pause: 'type:work' });
    };
    const saves: current.Handler = (_, { step }) => step('a', () => 1);
    const sleeps: current.Handler = (_, { sleep }) => sleep('a', 1);
    const worker = await current.joinFleet({
      ...address,
      id: 'new',
      electable: false,
      tasks: { work, saves, sleeps },
    });
    onTestFinished(async () => {
      await worker.leave();
      await leader.leave();
    });
    const { fleet } = worker;
    const stored = async (given: object) => fleet.task((await fleet.submit({ type: 'idle', ...given })).id);

    expect(await stored({ delayMs: -1.5, runTimeoutMs: 1.5 })).toMatchObject({
      notBefore: null,
      runTimeoutMs: 2,
    });
    const traceparent = `00-${'a1'.repeat(16)}-${'b2'.repeat(8)}-01`;
    expect(await stored({ traceparent, tracestate: 'a=b' })).toMatchObject({ traceparent });
    const runAt = new Date(Date.now() + 3_600_000);
    expect((await stored({ runAt })).notBefore).toBeCloseTo(runAt.getTime(), -5);

    const upgrade = { code: 'CONFLICT', message: expect.stringContaining('upgrade') as string };
    await expect(stored({ expiresMs: 5 })).rejects.toMatchObject(upgrade);
    await expect(fleet.submitToEach({ type: 'work' })).rejects.toMatchObject(upgrade);

    await expect(stored({ name: 'one' })).rejects.toMatchObject(upgrade);
    await expect(fleet.named('work', 'one').send(1)).rejects.toMatchObject(upgrade);
    expect((await fleet.status()).tasks.byStatus.suspended).toBe(0);
    expect((await fleet.tasks()).byStatus.suspended).toBe(0);

    for (const each of await fleet.submitMany(['saves', 'sleeps'].map((type) => ({ type, maxRetries: 0 }))))
      expect((await each.outcome()).error).toMatchObject(upgrade);

    const task = await fleet.submit({ type: 'work' });
    await task.result();
    expect((await fleet.task(task.id)).attempts.map(({ end }) => end)).toEqual(['failed', 'completed']);
    const kinds: string[] = [];
    for await (const { kind } of task.output()) kinds.push(kind);
    expect(kinds).toEqual(['value', 'log', 'restart', 'value', 'log']);
  },
);
