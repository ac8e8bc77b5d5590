/** A simulated fleet for the tests of what pauses and limits do to work. Each test ends with the history check and a snapshot's round trip. */
import { expect, onTestFinished } from 'vitest';
import { canonical } from '../../../src/domain/checks/state-hash.ts';
import { restore, snapshotOf } from '../../../src/domain/fleet/snapshot.ts';
import { silentLog } from '../../../src/runtime/messaging/log.ts';
import { simulateFleet } from '../../../src/simulation/index.ts';
import { decode, encode } from '../../../src/wire/encoding/codec.ts';
import { decodeEntry } from '../../../src/wire/encoding/entry.ts';
import { replayed } from './schedule-fleet.ts';

/** `tasksOf` gets the simulation, and returns the handlers. `warnings` are those in the client's log. */
export async function delayedWork(tasksOf, { seed = 1, ...options } = {}) {
  const sim = simulateFleet({ seed });
  const tasks = tasksOf(sim);
  const join = (id) => sim.joinFleet({ id, slots: 10, tasks, ...options });
  await join('ada');
  const warnings = [];
  const fleet = await sim.connectFleet({ log: { ...silentLog, warn: (_, text) => warnings.push(text) } });
  const checkSnapshot = () => {
    const { state } = replayed(sim.world.ledger('default').entries.map(({ data }) => decodeEntry(data)));
    const stored = encode(snapshotOf(state, { lastHash: '' }), 'msgpack');
    expect(canonical(restore(decode(stored, {})).state)).toBe(canonical(state));
  };
  onTestFinished(() => {
    expect(sim.report().problems).toEqual([]);
    checkSnapshot();
  });
  const failOver = async () => {
    checkSnapshot();
    await join('bob');
    await sim.agentOf('ada').leave();
  };
  const count = async (filter) => (await fleet.tasks(filter)).total;
  return { ...sim, fleet, join, failOver, warnings, count };
}

export const times = (length, make) => Array.from({ length }, (_, i) => make(i));
