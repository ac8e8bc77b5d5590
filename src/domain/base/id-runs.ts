/**
 * Run-length encoding for lists of ids. Ids created together differ only in a trailing counter, so a batch takes about the space
 * of one id in entries, messages and remembered requests.
 *
 * A string stands for itself. Two numbers, `step` and `count`, stand for `count` more ids, each `step` after the previous one:
 * `['…A00', 4, 2]` is `…A00`, `…A04` and `…A08`.
 */
import { assert } from '../../lib/assert.ts';
import { ALPHABET, ID_LENGTH, STEM_LENGTH, tailOf } from './ids.ts';

export type IdRuns<Id extends string = string> = readonly (Id | number)[];

const TAILS = 32 ** (ID_LENGTH - STEM_LENGTH);

/** Accepts any strings, but compresses only ids. */
export function runsOf<Id extends string>(ids: readonly Id[]): IdRuns<Id> {
  const runs: (Id | number)[] = [];
  let stem = '';
  let before = -1;
  let step = 0;
  for (const id of ids) {
    const tail = tailOf(id);
    if (before < 0 || tail <= before || id.indexOf(stem) !== 0) {
      runs.push(id);
      stem = id.slice(0, STEM_LENGTH);
      step = 0;
    } else if (tail - before === step) (runs[runs.length - 1] as number) += 1;
    else runs.push((step = tail - before), 1);
    before = tail;
  }
  return runs;
}

/** Expands the runs. Throws `InvariantBroken` if they are malformed or a run exceeds `countMax` ids in total. */
export function idsIn<Id extends string>(runs: IdRuns<Id>, countMax = Infinity): Id[] {
  const ids: string[] = [];
  for (let i = 0; i < runs.length; i += 1) {
    const item = runs[i];
    if (typeof item === 'string') ids.push(item);
    else {
      const count = runs[(i += 1)];
      assert(isCount(item) && isCount(count), 'a run of ids must have a step and a count');
      assert(ids.length + count <= countMax, 'a run has too many ids');
      countOn(ids, item, count);
    }
  }
  return ids as Id[];
}

function isCount(value: unknown): value is number {
  return Number.isInteger(value) && (value as number) > 0;
}

const codes = Array.from({ length: ID_LENGTH }, () => 0);

/** Builds each id from character codes: V8 would keep a concatenation as a rope and copy it on first read. */
function countOn(ids: string[], step: number, count: number): void {
  const last = ids.at(-1) ?? '';
  const from = tailOf(last);
  const to = from + step * count;
  assert(from >= 0 && to < TAILS, 'a run must follow an id');
  for (let i = 0; i < STEM_LENGTH; i += 1) codes[i] = last.charCodeAt(i);
  for (let tail = from + step; tail <= to; tail += step) {
    for (let i = ID_LENGTH - 1, rest = tail; i >= STEM_LENGTH; i -= 1, rest >>= 5)
      codes[i] = ALPHABET.charCodeAt(rest & 31);
    ids.push(String.fromCharCode.apply(null, codes));
  }
}
