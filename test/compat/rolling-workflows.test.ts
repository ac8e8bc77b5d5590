/** Real processes of releases 0.3.0 to 0.8.0 beside those of the working tree, with open workflows and machines. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { FORMAT_LATEST } from '../../src/domain/base/format-table.ts';
import * as current from '../../src/index.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { withServer } from '../support/nats-server.ts';
import { oldRelease } from '../support/old-release.ts';
import { mixedFleet, type Deployment } from './mixed-fleet.ts';

const OLD = '0.3.0';
const NEW = current.VERSION;
const release = await oldRelease(OLD);
const laterReleases = [
  { version: '0.4.0', oldFormat: 4, previous: await oldRelease('0.4.0') },
  { version: '0.5.0', oldFormat: 5, previous: await oldRelease('0.5.0') },
  { version: '0.6.0', oldFormat: 6, previous: await oldRelease('0.6.0') },
  { version: '0.7.0', oldFormat: 7, previous: await oldRelease('0.7.0') },
  { version: '0.8.0', oldFormat: 8, previous: await oldRelease('0.8.0') },
];
const server = withServer();
const OPEN = { type: 'open' };

async function fleetNamed(fleet: string, earlier = release, settings: Record<string, string> = {}) {
  const mixed = await mixedFleet({ servers: server().url, fleet }, earlier, settings);
  const { client, oldClient, folder } = mixed;

  let gates = 0;
  /** Opens a workflow in every kind of wait, and a machine. Returns a function that finishes them and checks who ran what. */
  const openWork = async (capability: string, first: string) => {
    const gate = `gate${(gates += 1)}`;
    const file = join(folder, gate);
    const submit = (type: string, payload: unknown) =>
      oldClient.submit({ type, payload, requiredCapabilities: [capability] });
    const waiting = async (wait: string) => {
      const task = await submit('waiter', { wait, gate, file });
      const hasReached = async () =>
        wait === 'steps'
          ? (await client.workflow(task.id)).saved.some(({ name }) => name === 'wait')
          : ['suspended', 'completed'].includes(await task.status());
      await expect.poll(hasReached).toBe(true);
      return task;
    };
    const invoker = await submit('invoker', gate);
    const [receive, call, ask, steps] = await Promise.all(['receive', 'call', 'ask', 'steps'].map(waiting));
    await expect.poll(() => invoker.status()).toBe('suspended');
    const [sleep, timeout] = await Promise.all(['sleep', 'timeout'].map(waiting));

    return async (last: string): Promise<void> => {
      writeFileSync(file, '');
      await receive!.send(OPEN);
      for (const name of [`call-${gate}`, `invoke-${gate}`]) await oldClient.named('gate', name).send(OPEN);
      const [proposal] = (await client.workflow(ask!.id)).children;
      await oldClient.vote({ proposal: proposal!.id, person: 'grace', decision: 'approve' });
      const ended = (got: unknown, after: unknown = last) => ({ before: [first, first, first], got, after });
      const results = await Promise.all(
        [receive, call, ask, steps, sleep, timeout, invoker].map((task) => task!.result()),
      );
      // On a slow machine, a timer may fire before the agent is replaced.
      const either: unknown = expect.toBeOneOf([first, last]);
      expect(results).toEqual([
        ended(OPEN),
        ended([1, 'opened']),
        ended('approved'),
        ended([last, first]),
        ended('slept', either),
        ended(null, either),
        [first, last],
      ]);
    };
  };

  return { ...mixed, openWork };
}

describe.skipIf(release === null)('a fleet with agents of 0.3.0', () => {
  test('is upgraded, rolled back and upgraded again, and no saved step runs twice', async () => {
    const { old, address, client, start, replace, openWork, untilFormat } = await fleetNamed('rolling');
    for (const id of ['a', 'b']) await start(id, { version: OLD });
    await untilFormat(3);

    // These two live through every replacement, and note the version of agent a before each.
    const diary = await client.submit({ type: 'diary', requiredCapabilities: ['a'] });
    const tally = await client.submit({ type: 'tally', requiredCapabilities: ['a'] });
    const noted: string[] = [];
    const note = async (version: string) => {
      noted.push(version);
      for (const task of [diary, tally]) {
        await task.send(OPEN);
        await expect
          .poll(() => client.task(task.id))
          .toMatchObject({ status: 'suspended', waiting: { unread: 0 } });
      }
    };

    const replaceAll = async (from: string, to: Deployment, format: number) => {
      await note(from);
      for (const id of ['a', 'b']) {
        const finish = await openWork(id, from);
        // A graceful stop would wait for the step that is running.
        await replace(id, 'SIGKILL', to);
        if (id === 'b') await untilFormat(format);
        await finish(to.version);
      }
    };

    await replaceAll(OLD, { version: NEW, formatMax: 3 }, 3);
    expect(await old.verifyLedger(address)).toMatchObject({
      problems: [],
      snapshotSequence: expect.toSatisfy((at) => at > 0),
    });
    await replaceAll(NEW, { version: OLD, formatMax: 3 }, 3);
    await replaceAll(OLD, { version: NEW }, FORMAT_LATEST);
    await note(NEW);

    for (const task of [diary, tally]) {
      await task.send({ type: 'close' });
      expect(await task.result()).toEqual(noted);
    }
    expect(await current.verifyLedger(address)).toMatchObject({ problems: [], outcomes: { failed: 0 } });
  });

  test('in the latest format, assigns work to a non-electable old agent, but no records that it would misread', async () => {
    const { client, start, openWork, untilFormat } = await fleetNamed('mixed');
    const leader = await current.joinFleet({
      servers: server().url,
      fleet: 'mixed',
      id: 'leader',
      log: silentLog,
      handleSignals: false,
    });
    onTestFinished(() => leader.leave());
    await untilFormat(FORMAT_LATEST);
    const worker = (id: string, version: string) =>
      start(id, { version }, '--no-electable', '--capability', 'shared');

    const newer = await worker('newer', NEW);
    const task = await client.submit({ type: 'fallback', requiredCapabilities: ['shared'] });
    await expect.poll(() => task.status()).toBe('suspended');
    newer.signal('SIGTERM');
    await newer.ended;

    await worker('older', OLD);
    await task.send(OPEN);
    const finish = await openWork('shared', OLD);
    await finish(OLD);
    expect(await task.status()).toBe('pending');
    expect(JSON.stringify(await client.explain(task.id))).toContain('has not announced');

    await worker('newer', NEW);
    expect(await task.outcome()).toMatchObject({ result: 'wallet', agent: 'newer' });
  });
});

describe.each(laterReleases)(
  'a fleet with agents of $version',
  ({ version: earlier, oldFormat, previous }) => {
    test.skipIf(previous === null)(
      'is replaced process by process, rolled back and upgraded: no attempt fails, and no effect repeats',
      async () => {
        const { old, oldClient, folder, address, client, start, replace, untilFormat } = await fleetNamed(
          `orders-${oldFormat}`,
          previous,
        );
        for (const id of ['a', 'b']) await start(id, { version: earlier });
        await untilFormat(oldFormat);

        let orders = 0;
        const openOrder = async (agent: string) => {
          const file = join(folder, `order ${(orders += 1)}`);
          const task = await oldClient.submit({
            type: 'order',
            payload: file,
            maxRetries: 0,
            requiredCapabilities: [agent],
          });
          const expected = ['create'];
          let round = 0;
          const reaches = async (type: string | null, ...effects: string[]) => {
            expected.push(...effects);
            await expect
              .poll(() => oldClient.workflow(task.id))
              .toMatchObject(type === null ? { status: 'cancelled' } : { wake: { messages: [type] } });
            await expect
              .poll(() => readFileSync(file, 'utf8').trim().split('\n').sort())
              .toEqual(expected.sort());
          };
          const reachesRound = () =>
            reaches(`next ${round}`, ...['card', 'wallet', 'box', 'label'].map((name) => `${name} ${round}`));
          await reachesRound();
          return {
            advance: async () => {
              await task.send({ type: `next ${round}` });
              expected.push(`quote by wallet ${round}`);
              round += 1;
              await reachesRound();
            },
            cancel: () => task.cancel().then(() => reaches('refunded', 'destroy', 'refund')),
            close: () => task.send({ type: 'refunded' }).then(() => reaches(null, 'close')),
          };
        };

        const lasting = [await openOrder('a'), await openOrder('b')];
        const replaceAll = async (to: Deployment, format: number) => {
          for (const id of ['a', 'b']) {
            const [open, cleaning] = await Promise.all([openOrder(id), openOrder(id)]);
            await cleaning.cancel();
            // A step that is killed between its effect and its save may rightly run again.
            await expect
              .poll(async () => (await client.status()).tasks.byStatus)
              .toMatchObject({ pending: 0, assigned: 0, running: 0 });
            await replace(id, id === 'a' ? 'SIGKILL' : 'SIGTERM', to);
            await untilFormat(id === 'b' ? format : oldFormat);
            await Promise.all([open, ...lasting].map((each) => each.advance()));
            await open.cancel();
            await Promise.all([open.close(), cleaning.close()]);
          }
        };

        await replaceAll({ version: NEW, formatMax: oldFormat }, oldFormat);
        expect(await old.verifyLedger(address)).toMatchObject({ problems: [] });
        await replaceAll({ version: earlier }, oldFormat);
        await replaceAll({ version: NEW }, FORMAT_LATEST);
        for (const order of lasting) await order.cancel().then(order.close);
        expect(await current.verifyLedger(address)).toMatchObject({ problems: [], outcomes: { failed: 0 } });
      },
    );

    test.skipIf(previous === null)(
      'wakes a cold workflow and a cold machine after an upgrade, a rollback and a raised format',
      async () => {
        // The ledger is not purged, because the test reads in it which tasks are cold.
        const coldAtOnce = {
          CONCLAVE_SETTINGS_COLD_AFTER_MS: '1',
          CONCLAVE_SETTINGS_WARM_BYTES: '1',
          CONCLAVE_SETTINGS_LEDGER_KEPT_MS: '3600000',
        };
        const { old, address, client, start, untilFormat } = await fleetNamed(
          `cold-${oldFormat}`,
          previous,
          coldAtOnce,
        );
        let agent = await start('a', { version: earlier });
        await untilFormat(oldFormat);
        // The payload is long enough to stay in the value stream from format 5 on.
        const payload = 'long '.repeat(4_000);
        const tasks = await Promise.all(['diary', 'tally'].map((type) => client.submit({ type, payload })));

        /** Whether each task has gone cold since it last read a message. */
        const areCold = async (): Promise<boolean> => {
          const cold = new Set<string>();
          await current.verifyLedger({
            ...address,
            onEntry: ({ events }) => {
              for (const event of events) {
                if (event.type === 'task.messaged') cold.delete(event.id);
                if (event.type !== 'segments.written') continue;
                for (const { id, add } of event.tasks)
                  if (add.some(({ kind }) => kind === 'core')) cold.add(id);
              }
            },
          });
          return tasks.every(({ id }) => cold.has(id));
        };
        const noted: string[] = [];
        const note = async (version: string): Promise<void> => {
          noted.push(version);
          for (const task of tasks) await task.send(OPEN);
          await expect.poll(areCold).toBe(true);
        };
        const replace = async (to: Deployment, format: number): Promise<void> => {
          agent.signal('SIGTERM');
          await agent.ended;
          agent = await start('a', to);
          await untilFormat(format);
          await note(to.version);
        };

        await note(earlier);
        await replace({ version: NEW, formatMax: oldFormat }, oldFormat);
        expect(await old.verifyLedger(address)).toMatchObject({ problems: [] });
        await replace({ version: earlier }, oldFormat);
        await replace({ version: NEW }, FORMAT_LATEST);
        for (const task of tasks) {
          await task.send({ type: 'close' });
          expect(await task.result()).toEqual(noted);
        }
        expect(await current.verifyLedger(address)).toMatchObject({ problems: [], outcomes: { failed: 0 } });
      },
    );
  },
);
