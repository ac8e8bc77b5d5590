/** Cron ticks across daylight saving, against a reference that watches the local clock in steps of a quarter of an hour. */
import { describe, expect, test, vi } from 'vitest';
import { parseCron } from '../../../src/lib/parse/cron.ts';
import { cronCalendar } from '../../../src/runtime/reads/views/cron-calendar.ts';
import { sample } from '../../support/sample.ts';

const STEP_MS = 900_000;
const DAY_MS = 86_400_000;
/** The first three years hold a leap day, and a change of Santiago's rules. */
const [FROM, UNTIL] = [Date.UTC(2018, 0, 1), Date.UTC(2018 + sample({ large: 10, small: 3 }), 0, 1)];

type Matches = (local: Date) => boolean;
const at =
  (hour: number, minute: number): Matches =>
  (local) =>
    local.getUTCHours() === hour && local.getUTCMinutes() === minute;
const expressions: Readonly<Record<string, Matches>> = {
  '30 2 * * *': at(2, 30),
  '30 1 * * *': at(1, 30),
  '0 0 * * *': at(0, 0),
  '45 23 * * *': at(23, 45),
  '0,15 2,3 * * SUN': (local) =>
    local.getUTCDay() === 0 && [2, 3].includes(local.getUTCHours()) && local.getUTCMinutes() < 30,
  '30 */2 * * *': (local) => local.getUTCHours() % 2 === 0 && local.getUTCMinutes() === 30,
  '*/15 1-3 * 3,4,9-11 SUN': (local) =>
    local.getUTCDay() === 0 &&
    [2, 3, 8, 9, 10].includes(local.getUTCMonth()) &&
    [1, 2, 3].includes(local.getUTCHours()),
  '15 * * 3,10 *': (local) => [2, 9].includes(local.getUTCMonth()) && local.getUTCMinutes() === 15,
};

/** The local clock at each step, as if it were UTC. It is read at every step only on days with a jump. */
function localTimes(timeZone: string): number[] {
  const format = new Intl.DateTimeFormat('sv-SE', { timeZone, dateStyle: 'short', timeStyle: 'medium' });
  const read = (instant: number): number => Date.parse(`${format.format(instant).replace(' ', 'T')}Z`);
  const times: number[] = [];
  for (let day = FROM; day < UNTIL; day += DAY_MS) {
    const first = read(day);
    const isEven = read(day + DAY_MS) - first === DAY_MS;
    for (let ms = 0; ms < DAY_MS; ms += STEP_MS) times.push(isEven ? first + ms : read(day + ms));
  }
  return times;
}

function reference(cron: string, matches: Matches, times: readonly number[]): number[] {
  const followsClock = /^(\S+ )?\*/.test(cron);
  const ticks: number[] = [];
  const date = new Date(0);
  const isMatch = (local: number): boolean => date.setTime(local) > 0 && matches(date);
  let latest = times[0] ?? 0;
  for (let i = 1; i < times.length; i++) {
    const local = times[i] ?? 0;
    let isTick = followsClock && isMatch(local);
    // A fixed time ticks when the clock first reaches or passes it.
    for (; latest < local; latest += STEP_MS) isTick ||= !followsClock && isMatch(latest + STEP_MS);
    if (isTick) ticks.push(FROM + i * STEP_MS);
  }
  return ticks;
}

// Lord Howe jumps by half an hour, and Santiago at midnight.
test.each(['Europe/Berlin', 'America/New_York', 'Australia/Lord_Howe', 'America/Santiago'])(
  'ticks are correct over the years in %s',
  (timezone) => {
    const times = localTimes(timezone);
    for (const [cron, matches] of Object.entries(expressions)) {
      const expected = reference(cron, matches, times);
      const wrong = expected.findIndex(
        (tick, i) => cronCalendar.next({ cron, timezone }, expected[i - 1] ?? FROM) !== tick,
      );
      expect(wrong < 0 ? null : new Date(expected[wrong] ?? 0), cron).toBeNull();
      expect(cronCalendar.span({ cron, timezone }, FROM, UNTIL - STEP_MS), cron).toEqual({
        count: expected.length,
        lastAt: expected.at(-1),
      });
    }
  },
);

describe('an expression', () => {
  const next = (cron: string, after: string): string | null => {
    const tick = cronCalendar.next({ cron, timezone: 'UTC' }, Date.parse(after));
    return tick === null ? null : new Date(tick).toISOString().slice(0, 16);
  };

  test.each([
    ['0 0 29 2 *', '2028-02-29T00:00'],
    ['0 0 30 2 *', null],
    ['0 0 1 3 *', '2027-03-01T00:00'],
    ['0 12 L * *', '2027-02-28T12:00'],
    ['5/15 * * * *', '2027-02-01T00:05'],
    ['0 9 ? * TUE', '2027-02-02T09:00'],
    ['0 9 * * 5L', '2027-02-26T09:00'],
    ['0 9 14W * *', '2027-02-15T09:00'],
    ['0 9 LW * *', '2027-02-26T09:00'],
    ['0 9 * * FRI#2', '2027-02-12T09:00'],
    ['0 9 * * 7', '2027-02-07T09:00'],
    ['0 9 3 * fri', '2027-02-03T09:00'],
  ])('%s fires at %s', (cron, expected) => {
    expect(next(cron, '2027-02-01T00:00Z')).toBe(expected);
  });

  test("does not depend on the process's own time zone", () => {
    vi.stubEnv('TZ', 'America/Santiago');
    const ticks = [next('0 0 * * 0', '2027-09-01T00:00Z'), next('0 0 5 9 *', '2027-09-04T23:59Z')];
    vi.unstubAllEnvs();
    expect(ticks).toEqual(['2027-09-05T00:00', '2027-09-05T00:00']);
  });
});

test('ticks with seconds are found and counted from any instant', () => {
  const cron = { cron: '5,20,55 */2 * * * *', timezone: 'Europe/Berlin' };
  const ticks = [0, 2, 4, 6].flatMap((minute) => [5, 20, 55].map((s) => FROM + minute * 60_000 + s * 1_000));
  for (let after = FROM; after < FROM + 180_000; after += 2_500) {
    const due = ticks.filter((tick) => tick > after && tick <= after + 130_000);
    expect(cronCalendar.next(cron, after)).toBe(due[0]);
    expect(cronCalendar.span(cron, after, after + 130_000)).toEqual({
      count: due.length,
      lastAt: due.at(-1),
    });
  }
});

describe('the plain form', () => {
  test.each([
    ['@Daily', '0 0 * * *'],
    ['@weekly', '0 0 * * 0'],
    [' 0  30 9 * * ?', '30 9 * * ?'],
    ['50-10/10 0 9 * * *', '50,0,10 0 9 * * *'],
    ['0 22-2 * * *', '0 22-23,0-2 * * *'],
    ['0 12,21-3/2 * * *', '0 12,21,23,1,3 * * *'],
    ['0 0 30-1 nov-February *', '0 0 30-31,1 11-12,1-2 *'],
    ['0 0 * * FRI-MON', '0 0 * * 5-6,0-1'],
    ['0 0 * * 5-0', '0 0 * * 5-6,0'],
    ['0 0 * * 7-2', '0 0 * * 0,1,2'],
    ['0 0 * sept monday,Thurs-saturday', '0 0 * SEP MON,THU-SAT'],
    ['0 0 * * friday#2', '0 0 * * FRI#2'],
    ['5/15 9-17 L jan fri-sun,FRIL', '5/15 9-17 L jan fri-sun,FRIL'],
  ])('of %s is %s', (typed, cron) => {
    expect(parseCron(typed)).toEqual({ ok: true, value: { cron, timezone: null } });
    expect(cronCalendar.problemsOf({ cron, timezone: 'UTC' })).toEqual([]);
  });

  test.each(['0 25-2 * * *', '0 0 5-0 * *', '0 22-2/0 * * *', '0 0 * * mondays'])(
    'of %s stays invalid',
    (cron) => {
      expect(parseCron(cron)).toMatchObject({ value: { cron } });
      expect(cronCalendar.problemsOf({ cron, timezone: 'UTC' })).toHaveLength(1);
    },
  );

  test.each(['0 12 * * ? *', '0 18 ? * MON-FRI *'])('does not read the year of %s as a day', (cron) => {
    expect(parseCron(cron)).toMatchObject({ ok: false, message: expect.stringContaining('year') });
  });
});
