/** A simulated fleet for the tests of schedules. */
import { onTestFinished, expect } from 'vitest';
import { charts } from '../../../actors/table.ts';
import { HistoryChecker } from '../../../src/domain/checks/history.ts';
import { canonical } from '../../../src/domain/checks/state-hash.ts';
import type { Entry } from '../../../src/domain/base/events.ts';
import { restore, snapshotOf } from '../../../src/domain/fleet/snapshot.ts';
import type { JoinOptions, Tick } from '../../../src/index.ts';
import { simulateFleet } from '../../../src/simulation/index.ts';
import { decode, encode } from '../../../src/wire/encoding/codec.ts';
import { decodeEntry } from '../../../src/wire/encoding/entry.ts';

export const [MINUTE, HOUR, DAY] = [60_000, 3_600_000, 86_400_000];
export const task = { type: 'job' };
export const minutely = { cron: '* * * * *', task };

export function replayed(entries: readonly Entry[]): HistoryChecker {
  const checker = new HistoryChecker(charts);
  for (const [i, entry] of entries.entries())
    checker.add({ sequence: i + 1, entry, hash: entries[i + 1]?.previous ?? '' });
  return checker;
}

/** Every test ends with the history check, and with a snapshot that must restore the same state. */
export async function start(ids = ['ada'], settings: JoinOptions['settings'] = {}) {
  const simulation = simulateFleet({ seed: 1 });
  const ledger = simulation.world.ledger('default');
  const ticks: Tick[] = [];
  const work = { ms: 0, fails: false };
  const job = async ({ tick }: { readonly tick?: Tick }): Promise<void> => {
    if (tick !== undefined) ticks.push(tick);
    if (work.ms > 0) await simulation.sleep(work.ms);
    if (work.fails) throw new Error('broke');
  };
  const join = (id: string) => simulation.joinFleet({ id, slots: 8, tasks: { job }, settings });
  for (const id of ids) await join(id);
  const fleet = await simulation.connectFleet();
  const entries = (): Entry[] => ledger.entries.map(({ data }) => decodeEntry(data) as Entry);
  const events = (type: string) =>
    entries().flatMap((entry) => entry.events.filter((each) => each.type === type));
  const view = async (name = 's') => (await fleet.schedules({ name }))[0]!;
  onTestFinished(() => {
    expect(simulation.report().problems).toEqual([]);
    const { state } = replayed(entries());
    const stored = encode(snapshotOf(state, { lastHash: '' }), 'msgpack');
    expect(canonical(restore(decode(stored, {})).state)).toBe(canonical(state));
  });
  const times = (): number[] => ticks.map(({ at }) => at);
  return { ...simulation, fleet, ledger, ticks, times, work, join, entries, events, view };
}

export const series = (first: number, step: number, count: number): number[] =>
  Array.from({ length: count }, (_, i) => first + i * step);
