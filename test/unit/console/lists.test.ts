/** The logic of the console's long lists: stable rows, selection and paging. */
import { describe, expect, it } from 'vitest';
import { CLOSE_WAIT_MS, movedBy, settle, type Settled } from '../../../src/console/parts/settled.ts';
import { allTicks, isTicked, noTicks, turn } from '../../../src/console/parts/ticks.ts';
import { renew, type Leaf } from '../../../src/console/state/leaves.ts';

const keyOf = (row: string): string => row;

describe('rows of a changing list', () => {
  const news = (rows: string, now: number, isHeld = false) => ({
    rows: Array.from(rows),
    keyOf,
    now,
    isHeld,
  });
  const words = (rows: readonly Settled<string>[]): string =>
    rows.map(({ key, leftAt }) => (leftAt === null ? key : `(${key})`)).join('');

  it('stay in place briefly after they are removed', () => {
    const before = settle([], news('abcd', 0));
    const after = settle(before, news('xacd', 1_000));
    expect(words(after)).toBe('xa(b)cd');
    expect(words(settle(after, news('xacd', 999 + CLOSE_WAIT_MS)))).toBe('xa(b)cd');
    expect(words(settle(after, news('xacd', 1_000 + CLOSE_WAIT_MS)))).toBe('xacd');
  });

  it('stay in place while the pointer is over the list', () => {
    const after = settle(settle([], news('abc', 0)), news('c', 1, true));
    expect(words(settle(after, news('c', 99_999, true)))).toBe('(a)(b)c');
  });

  it('are restored when they return', () => {
    const after = settle(settle([], news('abc', 0)), news('ab', 1));
    expect(words(after)).toBe('ab(c)');
    expect(words(settle(after, news('abc', 2)))).toBe('abc');
  });

  it('give the scroll offset that keeps a row in place', () => {
    const [before, after] = [settle([], news('abcd', 0)), settle([], news('xyacd', 0))];
    expect(movedBy('c', { before, after })).toBe(1);
    expect(movedBy('b', { before, after })).toBe(0);
    expect(movedBy(undefined, { before, after })).toBe(0);
  });
});

describe('a list of a hundred thousand rows', () => {
  it('reuses unchanged rows', () => {
    const rows = Array.from({ length: 100_000 }, (_, index) => `row ${index}`);
    const before = settle([], { rows, keyOf, now: 0, isHeld: false });
    const changed = [...rows.slice(0, 50_000), 'new', ...rows.slice(50_001), 'last'];
    const after = settle(before, { rows: changed, keyOf, now: 1, isHeld: false });
    expect(after.slice(49_999, 50_003).map(({ key, leftAt }) => [key, leftAt])).toEqual([
      ['row 49999', null],
      ['new', null],
      ['row 50000', 1],
      ['row 50001', null],
    ]);
    expect(after).toHaveLength(100_002);
    expect(after[7]).toBe(before[7]);
  });
});

describe('row selection', () => {
  const listed = Array.from('abcd');

  it('toggles one row or a range', () => {
    const one = turn(noTicks, 'b', { listed });
    expect([...one.keys]).toEqual(['b']);
    expect([...turn(one, 'd', { listed, from: 'b' }).keys]).toEqual(['b', 'c', 'd']);
    expect([...turn(one, 'b', { listed }).keys]).toEqual([]);
  });

  it('changes from all rows to the visible rows when one is deselected', () => {
    expect(isTicked(allTicks, 'elsewhere')).toBe(true);
    const rest = turn(allTicks, 'a', { listed });
    expect(rest).toEqual({ isAll: false, keys: new Set(['b', 'c', 'd']) });
  });
});

describe('a reloaded page', () => {
  const leaf = (cursor: string | null, rows: string, next: string | null): Leaf<string> => ({
    cursor,
    rows: Array.from(rows),
    next,
  });
  const leaves = [leaf(null, 'abc', '1'), leaf('1', 'def', '2'), leaf('2', 'gh', null)];

  it('is cut where the next one begins', () => {
    expect(renew(leaves, leaf(null, 'xacde', '9'), keyOf)).toEqual([
      leaf(null, 'xac', '1'),
      ...leaves.slice(1),
    ]);
  });

  it('discards later pages if rows may be missing in between', () => {
    expect(renew(leaves, leaf(null, 'vwxyz', '9'), keyOf)).toEqual([leaf(null, 'vwxyz', '9')]);
  });

  it('comes last if it is new', () => {
    expect(renew(leaves.slice(0, 1), leaf('1', 'def', null), keyOf)).toHaveLength(2);
  });
});
