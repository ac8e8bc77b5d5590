/** Elections, deaths, pauses and outages are found behind noise, and at times that people type. */
import { describe, expect, it } from 'vitest';
import { decideDeath } from '../../../src/domain/members/decide-members.ts';
import { decideRetry } from '../../../src/domain/tasks/decide-retry.ts';
import { localTimeText, parseLocalTime, parseZone, zoneText } from '../../../src/lib/parse/local-time.ts';
import { News } from '../../../src/runtime/reads/overview/news.ts';
import { Chronicle } from '../../../src/runtime/reads/past/chronicle.ts';
import { Milestones } from '../../../src/runtime/reads/past/milestones.ts';
import { applyShared } from '../../../src/runtime/reads/past/copies.ts';
import { accept, Harness } from '../support/harness.ts';
import { paperLedger, stateAfter } from '../support/memory-ledger.ts';

/** The incidents come first, and then a failure each minute for five hours. */
function night(): Harness {
  const fleet = new Harness();
  fleet.join('ada');
  fleet.join('bob');
  fleet.wait(20_000);
  decideDeath(fleet, fleet.member('bob'), 'was silent');
  fleet.emit({ type: 'work.paused', id: 'type:mail', by: 'grace' });
  const outage = {
    since: fleet.at - 17_000,
    durationMs: 17_000,
    part: 'connection',
    observer: 'ada',
  } as const;
  fleet.emit({ type: 'broker.recovered', ...outage });
  for (let i = 0; i < 300; i += 1) {
    fleet.wait(60_000);
    fleet.failed(fleet.running('ada'), true);
  }
  return fleet;
}

const landmarks = ['NATS was down for 17 s', 'bob is dead', 'leader leads', 'type:mail was paused'];
const kinds = ['leader.*', 'agent.died', 'work.*', 'broker.*'];
const chronicleOf = (...of: Parameters<typeof paperLedger>): Chronicle =>
  new Chronicle(paperLedger(...of), new Milestones());

describe('the history of a night of failures', () => {
  const { entries } = night();

  it.each([
    ['whole', {}],
    ['purged', { first: 101, snapshots: [100] }],
  ])('has the landmarks and the downtime, if the ledger is %s', async (_, kept) => {
    const chronicle = chronicleOf(entries, kept);
    const { items, downtime } = await chronicle.events({ kinds });
    expect(items.map(({ line }) => line.text).sort()).toEqual(landmarks);
    expect(downtime).toMatchObject({ totalMs: 17_000, periods: [{ outageMs: 17_000, term: null }] });
    const { moments } = await chronicle.history({ from: entries[0]?.at ?? 0 });
    expect(moments.map(({ text }) => text)).toEqual(expect.arrayContaining(landmarks));
  });

  it('is read in pages, and searched', async () => {
    const chronicle = chronicleOf(entries);
    const all = await chronicle.events({ limit: 1_000 });
    const latest = await chronicle.events({ limit: 200 });
    const rest = await chronicle.events({ limit: 200, cursor: latest.nextCursor ?? '' });
    expect([[...rest.items, ...latest.items], rest.nextCursor]).toEqual([all.items, null]);
    expect(await chronicle.events({ search: 'BOB', attention: true })).toMatchObject({ total: 1 });
  });
});

it('the news keeps a death among failures, and has one item for a bulk retry', () => {
  const fleet = night();
  for (const id of [...fleet.state.tasks.keys()].slice(0, 9)) {
    fleet.wait(1);
    accept(decideRetry(fleet, id));
  }
  const [news, state] = [new News(), stateAfter([], 0)];
  for (const entry of fleet.entries) {
    applyShared(state, entry, state.sequence + 1);
    news.add(entry, state);
  }
  const texts = news.stories().map(({ text }) => text);
  expect(texts).toEqual(
    expect.arrayContaining(['9 tasks were retried', 'bob is dead', 'NATS was down for 17 s']),
  );
});

describe('a typed time', () => {
  // 20:00 in Berlin, on the day on which summer time began.
  const local = { now: Date.parse('2026-03-29T18:00:00Z'), zone: 'Europe/Berlin' };

  it.each([
    ['18:36', '2026-03-29T16:36:00Z'],
    ['6:36:20 pm', '2026-03-29T16:36:20Z'],
    ['23:10', '2026-03-28T22:10:00Z'],
    ['yesterday 18:36', '2026-03-28T17:36:00Z'],
    ['12:00 UTC', '2026-03-29T12:00:00Z'],
    ['2026-01-05 18:36', '2026-01-05T17:36:00Z'],
    ['2026-01-05T18:36:00-05:00', '2026-01-05T23:36:00Z'],
    ['02:36:05+09:00', '2026-03-29T17:36:05Z'],
    ['1h', '2026-03-29T17:00:00Z'],
  ])('%s is %s', (text, time) => {
    expect(parseLocalTime(text, local)).toEqual({ ok: true, value: Date.parse(time) });
  });

  it.each(['25:00', '18:60', '13:00 pm', '2026-02-30 10:00', 'noon', '1836'])('%s is refused', (text) => {
    expect(parseLocalTime(text, local).ok).toBe(false);
  });

  it('is shown in a named zone', () => {
    expect(localTimeText(local.now, 'Asia/Kolkata')).toBe('2026-03-29 23:30:00+05:30');
    expect(localTimeText(local.now, 'America/St_Johns')).toBe('2026-03-29 15:30:00-02:30');
    expect(localTimeText(local.now, 'UTC')).toBe('2026-03-29 18:00:00Z');
    expect(parseZone('BST')).toMatchObject({ message: expect.stringContaining('Europe/London') });
    expect(zoneText(local.now, local.zone)).toBe('Europe/Berlin (UTC+2)');
    expect(parseZone('Mars/Olympus').ok).toBe(false);
  });
});
