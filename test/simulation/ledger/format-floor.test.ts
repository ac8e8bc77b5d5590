/** A term-start raises an old ledger to the floor, and an agent stays out of a fleet that is live below it. */
import { describe, expect, test } from 'vitest';
import type { LedgerEvent } from '../../../src/domain/base/events.ts';
import { FORMAT_FLOOR, FORMAT_LATEST } from '../../../src/domain/base/format-table.ts';
import type { JoinOptions } from '../../../src/index.ts';
import { silentLog } from '../../../src/runtime/messaging/log.ts';
import { simulateFleet } from '../../../src/simulation/index.ts';
import { decodeEntry } from '../../../src/wire/encoding/entry.ts';
import { oldLeader, oldLedger, type OldLeaderOptions } from '../support/old-fleet.ts';

const OLD = FORMAT_FLOOR - 1;
const refusal = { code: 'CONFLICT', message: expect.stringContaining('roll to 0.10.0 first') as string };

function site() {
  const simulation = simulateFleet({ seed: 1 });
  const ledger = simulation.world.ledger('default');
  const [runs, complaints] = [[] as string[], [] as string[]];
  const complain = (_: object, text: string): void => void complaints.push(text);
  const log = { ...silentLog, warn: complain, error: complain };
  const tasks = { work: ({ id }: { id: string }) => runs.push(id) };
  const join = (more: Partial<JoinOptions> = {}) => simulation.joinFleet({ id: 'new', tasks, log, ...more });
  /** The events of each term-start. */
  const termStarts = (): (readonly LedgerEvent[])[] =>
    ledger.entries
      .map(({ data }) => decodeEntry(data)?.events ?? [])
      .filter(([first]) => first?.type === 'term.started');
  return { ...simulation, ledger, runs, complaints, join, termStarts };
}

function liveSite(options: OldLeaderOptions) {
  const all = site();
  return { ...all, leader: oldLeader(all.world, options) };
}

describe('a term-start', () => {
  const started = { type: 'term.started' };
  const hold = ['fleet.restored', 'work.paused', 'fleet.held'].map((type) => ({ type }));

  test.each([2, OLD])('raises a stopped ledger of format %i to the floor, and no further', async (format) => {
    const { world, join, termStarts } = site();
    oldLedger(world, format);
    const { fleet } = await join();
    expect(termStarts()[1]).toMatchObject([started, { type: 'format.raised', format: FORMAT_FLOOR }]);
    expect((await fleet.status()).format.current).toBe(FORMAT_FLOOR);
  });

  test('leaves a ledger at the floor as it is', async () => {
    const { world, join, termStarts } = site();
    oldLedger(world, FORMAT_FLOOR);
    await join();
    expect(termStarts()[1]).toMatchObject([started]);
  });

  test('raises an old ledger before the hold of its restore', async () => {
    const { world, ledger, join, termStarts } = site();
    oldLedger(world, 5);
    ledger.backUp().restore({ hold: true });
    await join();
    expect(termStarts()[1]).toMatchObject([
      started,
      { type: 'format.raised', format: FORMAT_FLOOR },
      ...hold,
    ]);
  });

  test('begins a new fleet with a hold in the newest format', async () => {
    const { ledger, join, termStarts } = site();
    ledger.backUp().restore({ hold: true });
    await join();
    expect(termStarts()).toMatchObject([
      [started, { type: 'format.raised', format: FORMAT_LATEST }, ...hold],
    ]);
  });
});

describe.each([true, false])('an agent with electable: %s', (electable) => {
  test.each<[string, OldLeaderOptions]>([
    ['the reply to its join names an old format', { format: OLD }],
    ['the reply to its join names no format', { format: OLD, namesFormat: false }],
  ])('is refused if %s', async (_, options) => {
    const { join, pass, runs, leader, termStarts } = liveSite(options);
    await expect(join({ electable, priority: 9 })).rejects.toMatchObject(refusal);
    await pass(60_000);
    expect([runs, leader.reports, leader.requests.at(-1)]).toEqual([[], [], 'leave']);
    expect(termStarts()).toHaveLength(1);
  });

  test("gets the leader's own refusal in a fleet at the floor", async () => {
    const { join } = liveSite({ format: FORMAT_FLOOR, refusal: 'INVALID' });
    await expect(join({ electable })).rejects.toMatchObject({ code: 'INVALID' });
  });

  test('works for a leader at the floor', async () => {
    const { join, pass, runs, complaints } = liveSite({ format: FORMAT_FLOOR });
    await join({ electable });
    await pass(10_000);
    expect([runs, complaints]).toEqual([['task'], []]);
  });
});

test('an agent leaves the election of an old fleet to its standby, and leads once that has stopped', async () => {
  const { world, join, pass, termStarts } = site();
  oldLedger(world, OLD);
  const { bus, clock } = world.host('standby').ports('default');
  const heartbeat = { incarnation: 's', intervalMs: 1_000, running: [], reportsPending: 0 };
  const data = Buffer.from(JSON.stringify({ ...heartbeat, electable: true, isStandby: true, format: OLD }));
  const beat = (): void => {
    bus.publish({ subject: 'conclave.default.agent.heartbeat.standby', data });
    clock.setTimeout(beat, 1_000);
  };
  beat();
  const joining = join({ priority: 9 });
  await pass(10_000);
  expect(termStarts()).toHaveLength(1);
  world.host('standby').crash();
  expect((await joining).isLeader).toBe(true);
});
