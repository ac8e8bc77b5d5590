/** What clients and agents of earlier releases make of optional marks, on a real server. */
import { createRequire } from 'node:module';
import { expect, test } from 'vitest';
import * as current from '../../src/index.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { withServer } from '../support/nats-server.ts';
import { oldRelease } from '../support/old-release.ts';
import { cut } from './support/samples.ts';

const server = withServer();
const rows = () => Object.assign([new Date(0)], { count: 1, columns: [] });
const roomOf = ({ defineActor }, more) =>
  defineActor('room', {
    ...more,
    state: () => ({}),
    methods: {
      fill: ({ state }) => Object.assign(state, { rows: rows(), preview: cut, [cut]: 1 }).rows,
      count: ({ state }) => state.rows.length,
    },
  });

test.for([
  ['0.5.0', {}, [new Date(0).toJSON()]],
  ['0.6.0', { values: 'exact' }, [new Date(0)]],
])(
  'release %s gets the plain array, and U+FFFD for a lone surrogate',
  async ([version, more, answer], { skip, onTestFinished }) => {
    const old = createRequire(import.meta.url)(((await oldRelease(version)) ?? skip()).index);
    const options = { servers: server().url, fleet: `v${version.replaceAll('.', '')}`, log: silentLog };
    const join = async (release, id, others) => {
      const agent = await release.joinFleet({ ...options, id, handleSignals: false, ...others });
      onTestFinished(() => agent.leave());
      return agent;
    };
    await join(current, 'leader');
    const writer = await join(current, 'new', { electable: false, tasks: [roomOf(current, more).handle()] });
    const fleet = await old.connectFleet(options);
    onTestFinished(() => fleet.close());
    const room = fleet.actor(roomOf(old, more), 'one');
    expect(await room.call('fill')).toStrictEqual(answer);
    expect(await room.state()).toStrictEqual({ rows: [new Date(0)], preview: 'tea \ufffd', 'tea \ufffd': 1 });

    await writer.leave();
    await join(old, 'old', { electable: false, tasks: [roomOf(old, more).handle()] });
    const { id } = await room.send('count');
    if (version === '0.6.0') expect(await room.call('count')).toBe(1);
    else await expect.poll(async () => JSON.stringify(await fleet.explain(id))).toContain('exactValues');
  },
);
