/** Waiting in a fleet whose leader or client runs the real release 0.4.0, which has no wait sessions. */
import { createRequire } from 'node:module';
import { expect, onTestFinished, test } from 'vitest';
import { assign, createMachine } from 'xstate';
import * as current from '../../src/index.ts';
import * as machines from '../../src/machines/index.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { withServer } from '../support/nats-server.ts';
import { oldRelease } from '../support/old-release.ts';

const release = await oldRelease('0.4.0');
const server = withServer();
const machine = createMachine({
  context: { n: 0 },
  initial: 'open',
  on: { add: { actions: assign({ n: ({ context }) => context.n + 1 }) } },
  states: { open: { on: { close: 'closed' } }, closed: { type: 'final' } },
  output: ({ context }) => context.n,
});

test.skipIf(release === null).each(['leader', 'client'])(
  'every kind of wait works with an older %s',
  async (older) => {
    const load = createRequire(release.index);
    const old = { ...load(release.index), ...load('conclave/machines') };
    const now = { ...current, ...machines };
    const [leading, calling] = older === 'leader' ? [old, now] : [now, old];
    const address = { servers: server().url, fleet: older, log: silentLog };
    const tasks = [leading.defineMachine('counter', machine).handle()];
    const leader = await leading.joinFleet({ ...address, id: 'ada', handleSignals: false, tasks });
    onTestFinished(() => leader.leave());
    const fleet = await calling.connectFleet(address);
    onTestFinished(() => fleet.close());
    const counter = calling.defineMachine('counter', machine);
    const instances = ['a', 'b', 'c', 'd', 'e'].map((name) => fleet.named(counter, name));

    // The first batch finds out what the leader is, and the second knows.
    for (const n of [1, 2]) {
      const snapshots = await Promise.all(
        instances.map((each) => each.request({ type: 'add' }, { orStart: null })),
      );
      expect(snapshots.map(({ context }) => context.n)).toEqual(instances.map(() => n));
    }
    // A new client does not know the leader yet, and a later message still does not overtake its requests.
    const fresh = await calling.connectFleet(address);
    onTestFinished(() => fresh.close());
    const ordered = fresh.named(counter, 'ordered');
    const requests = [1, 2].map(() => ordered.request({ type: 'add' }, { orStart: null }));
    await ordered.send({ type: 'close' }, { orStart: null, idempotencyKey: 'close' });
    await Promise.all(requests);
    await expect.poll(async () => (await ordered.snapshot()).output).toBe(2);

    const [first] = instances;
    const values = [];
    first.subscribe(({ value }) => values.push(value));
    await expect.poll(() => values).toEqual(['open']);
    const results = Promise.all(instances.map((each) => each.result()));
    await Promise.all(
      instances.map((each) => each.send({ type: 'close' }).then(() => each.waitFor('closed'))),
    );
    expect(await results).toEqual(instances.map(() => 2));
    await expect.poll(() => values).toEqual(['open', 'closed']);
  },
);

test.skipIf(release === null)(
  'an older leader refuses requests, and an older agent answers them with null',
  async () => {
    const old = createRequire(release.index)(release.index);
    const tasks = { inbox: (_, { receive }) => receive('first') };
    const join = async (sdk, options) => {
      const agent = await sdk.joinFleet({
        servers: server().url,
        log: silentLog,
        handleSignals: false,
        ...options,
      });
      onTestFinished(() => agent.leave());
      return agent.fleet.named('inbox', 'one');
    };
    await join(old, { fleet: 'refusing', id: 'ada' });
    const refusing = await join(current, { fleet: 'refusing', id: 'bob', electable: false, tasks });
    const refusal = { reason: { code: 'CONFLICT', message: expect.stringContaining('upgrade') } };
    expect(
      await Promise.allSettled([1, 2].map((each) => refusing.request(each, { orStart: null }))),
    ).toMatchObject([refusal, refusal]);

    const mixed = await join(current, { fleet: 'mixed', id: 'ada' });
    await join(old, { fleet: 'mixed', id: 'bob', electable: false, tasks });
    expect([await mixed.request('hello', { orStart: null }), await mixed.result()]).toEqual([null, 'hello']);
  },
);
