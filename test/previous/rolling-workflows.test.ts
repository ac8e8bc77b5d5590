/** Real processes of the previous release beside those of the working tree, with open workflows, votes and machines. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { FORMAT_LATEST } from '../../src/domain/base/format-table.ts';
import * as current from '../../src/index.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { withServer } from '../support/nats-server.ts';
import { PREVIOUS_FORMAT } from '../support/old-release.ts';
import {
  held,
  mixedFleet,
  old,
  previous,
  release,
  upgraded,
  type Deployment,
} from './support/mixed-fleet.ts';

const [OLD, NEW] = [previous.version, upgraded.version];
const server = withServer();
const OPEN = { type: 'open' };

async function fleetNamed(fleet: string, settings: Record<string, string> = {}) {
  const mixed = await mixedFleet({ servers: server().url, fleet }, settings);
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
      const ended = (got: unknown, after: unknown = last) => ({ before: [first, first], got, after });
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

describe.skipIf(release === null)('a fleet of the previous release', () => {
  test('is upgraded, rolled back and upgraded again, and no saved step runs twice', async () => {
    const { address, client, start, replace, openWork, untilFormat } = await fleetNamed('rolling');
    for (const id of ['a', 'b']) await start(id, previous);
    await untilFormat(PREVIOUS_FORMAT);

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

    await replaceAll(OLD, held, PREVIOUS_FORMAT);
    expect(await old.verifyLedger(address)).toMatchObject({
      problems: [],
      snapshotSequence: expect.toSatisfy((at) => at > 0),
    });
    await replaceAll(NEW, previous, PREVIOUS_FORMAT);
    await replaceAll(OLD, upgraded, FORMAT_LATEST);
    await note(NEW);

    for (const task of [diary, tally]) {
      await task.send({ type: 'close' });
      expect(await task.result()).toEqual(noted);
    }
    expect(await current.verifyLedger(address)).toMatchObject({ problems: [], outcomes: { failed: 0 } });
  });

  test('in the latest format, assigns work to its non-electable agents, which take turns with those of this release', async () => {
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

    let agent = await worker('worker', NEW);
    for (const [from, to] of [
      [NEW, OLD],
      [OLD, NEW],
    ]) {
      const finish = await openWork('shared', from);
      agent.signal('SIGKILL');
      await agent.ended;
      agent = await worker('worker', to);
      await finish(to);
    }
    expect((await client.status()).tasks.byStatus).toMatchObject({ failed: 0 });
  });

  test('is replaced process by process, rolled back and upgraded: no attempt fails, and no effect repeats', async () => {
    const { oldClient, folder, address, client, start, replace, untilFormat } = await fleetNamed('orders');
    for (const id of ['a', 'b']) await start(id, previous);
    await untilFormat(PREVIOUS_FORMAT);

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
        await untilFormat(id === 'b' ? format : PREVIOUS_FORMAT);
        await Promise.all([open, ...lasting].map((each) => each.advance()));
        await open.cancel();
        await Promise.all([open.close(), cleaning.close()]);
      }
    };

    await replaceAll(held, PREVIOUS_FORMAT);
    expect(await old.verifyLedger(address)).toMatchObject({ problems: [] });
    await replaceAll(previous, PREVIOUS_FORMAT);
    await replaceAll(upgraded, FORMAT_LATEST);
    for (const order of lasting) await order.cancel().then(order.close);
    expect(await current.verifyLedger(address)).toMatchObject({ problems: [], outcomes: { failed: 0 } });
  });

  test('wakes a cold workflow and a cold machine after an upgrade, a rollback and a raised format', async () => {
    // The ledger is not purged, because the test reads in it which tasks are cold.
    const coldAtOnce = {
      CONCLAVE_SETTINGS_COLD_AFTER_MS: '1',
      CONCLAVE_SETTINGS_WARM_BYTES: '1',
      CONCLAVE_SETTINGS_LEDGER_KEPT_MS: '3600000',
    };
    const { address, client, start, untilFormat } = await fleetNamed('cold', coldAtOnce);
    let agent = await start('a', previous);
    await untilFormat(PREVIOUS_FORMAT);
    // The payload is long enough to stay in the value stream.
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
            for (const { id, add } of event.tasks) if (add.some(({ kind }) => kind === 'core')) cold.add(id);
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

    await note(OLD);
    await replace(held, PREVIOUS_FORMAT);
    expect(await old.verifyLedger(address)).toMatchObject({ problems: [] });
    await replace(previous, PREVIOUS_FORMAT);
    await replace(upgraded, FORMAT_LATEST);
    for (const task of tasks) {
      await task.send({ type: 'close' });
      expect(await task.result()).toEqual(noted);
    }
    expect(await current.verifyLedger(address)).toMatchObject({ problems: [], outcomes: { failed: 0 } });
  });
});
