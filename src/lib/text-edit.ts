/** Describes a text by the stretches that it shares with an earlier one. It suits long texts that change in a few places. */

/** Positions and lengths count UTF-16 code units. */
export interface TextEdit {
  /** The new stretches, joined. */
  readonly text: string;
  /** Triples: take this much more of `text`, and then copy from this position of the earlier text, for this length. The rest of `text` follows. */
  readonly copies: readonly number[];
}

export const COPIES_MAX = 64;
/** A shorter common stretch is not worth its triple, and may well be chance. */
const PROBE_LENGTH = 32;
/**
 * Records of one shape share many short stretches, so only one of this length shows that a distant place is the right one. V8 searches a
 * repetitive text slowly for more than 250 characters.
 */
const LONG_PROBE_LENGTH = 248;
/** A common end cannot be chance, and need only be longer than its triple. */
const SUFFIX_LENGTH_MIN = 12;

/**
 * Null unless the edit saves at least half. No stretch splits a surrogate pair. `placesMax` bounds the copies, and the searches that miss,
 * each of which scans the earlier text.
 */
export function editOf(before: string, after: string, placesMax = COPIES_MAX): TextEdit | null {
  const copies: number[] = [];
  let text = '';
  let [from, done, skip, misses] = [0, 0, 0, 0];
  while (done + skip + PROBE_LENGTH <= after.length && copies.length < 3 * placesMax && misses < placesMax) {
    const probed = done + skip;
    const found = placeOf(before, after.slice(probed, probed + LONG_PROBE_LENGTH), from, skip);
    if (found === -1) {
      misses += 1;
      skip = Math.max(PROBE_LENGTH, 2 * skip);
      continue;
    }
    // In a repetitive text, the first match may be a shifted copy. Combined edits would grow with every such shift.
    const aligned = skip === 0 ? [] : [from + skip, probed + before.length - after.length];
    const others = aligned.filter((each) => each >= 0 && each < before.length);
    const best = longestMatch(before, after, probed, [...others, found]);
    let [start, source] = [probed, best.source];
    while (start > done && source > 0 && after.charCodeAt(start - 1) === before.charCodeAt(source - 1)) {
      start -= 1;
      source -= 1;
    }
    let end = probed + best.length;
    if (isInsidePair(after, start)) [start, source] = [start + 1, source + 1];
    if (isInsidePair(after, end)) end -= 1;
    copies.push(start - done, source, end - start);
    text += after.slice(done, start);
    [from, done, skip] = [source + end - start, end, 0];
  }
  // A change near the end leaves too little after it for a probe.
  const suffix = copies.length < 3 * placesMax ? commonSuffixLength(before, after.slice(done)) : 0;
  const end = suffix < SUFFIX_LENGTH_MIN ? after.length : after.length - suffix;
  if (end < after.length) copies.push(end - done, before.length - suffix, suffix);
  text += after.slice(done, end);
  return 2 * text.length > after.length ? null : { text, copies };
}

/** Null if the edit does not fit the earlier text, or the result would be longer than `lengthMax`. */
export function edited(before: string, edit: TextEdit, lengthMax = Infinity): string | null {
  const length = editedLength(edit, before.length);
  if (length === null || length > lengthMax) return null;
  const parts = stretchesOf(edit).map((each) =>
    typeof each === 'string' ? each : before.slice(each[0], each[0] + each[1]),
  );
  // Joining copies the characters. Concatenating would keep every earlier text alive.
  return parts.join('');
}

/** The length of the text that the edit gives, or null if it does not fit an earlier text of this length. */
export function editedLength({ text, copies }: TextEdit, lengthBefore: number): number | null {
  let [taken, total] = [0, text.length];
  for (let i = 0; i < copies.length; i += 3) {
    const [own = Infinity, from = Infinity, length = Infinity] = copies.slice(i, i + 3);
    total += length;
    taken += own;
    if (taken > text.length || from + length > lengthBefore) return null;
  }
  return total;
}

/** A stretch of an edited text: new text, or a position and a length in the earlier text. */
export type Stretch = string | readonly [from: number, length: number];

/** The stretches that make up a part of the text that the edit gives. */
export function stretchesIn(edit: TextEdit, from: number, length: number): Stretch[] {
  return sliceOf(stretchesOf(edit), from, length);
}

/** One edit with the effect of `first` and then `second`, which must fit the text that `first` gives. It needs neither text. */
export function composed(first: TextEdit, second: TextEdit): TextEdit {
  const middle = stretchesOf(first);
  const copies: number[] = [];
  const texts: string[] = [];
  let own = 0;
  for (const outer of stretchesOf(second)) {
    for (const stretch of typeof outer === 'string' ? [outer] : sliceOf(middle, ...outer)) {
      if (typeof stretch === 'string') {
        texts.push(stretch);
        own += stretch.length;
        continue;
      }
      const [from, length] = stretch;
      const [lastFrom = -1, lastLength = 0] = copies.slice(-2);
      if (own === 0 && lastFrom + lastLength === from) copies[copies.length - 1] = lastLength + length;
      else copies.push(own, from, length);
      own = 0;
    }
  }
  return { text: texts.join(''), copies };
}

function stretchesOf({ text, copies }: TextEdit): Stretch[] {
  const stretches: Stretch[] = [];
  let taken = 0;
  for (let i = 0; i < copies.length; i += 3) {
    const [own = 0, from = 0, length = 0] = copies.slice(i, i + 3);
    stretches.push(text.slice(taken, taken + own), [from, length]);
    taken += own;
  }
  return [...stretches, text.slice(taken)];
}

/** The stretches that make up this part of the text that all of them give. None is empty. */
function sliceOf(stretches: readonly Stretch[], from: number, length: number): Stretch[] {
  const slice: Stretch[] = [];
  let position = 0;
  for (const each of stretches) {
    const size = typeof each === 'string' ? each.length : each[1];
    const [start, end] = [Math.max(0, from - position), Math.min(size, from + length - position)];
    if (start < end)
      slice.push(typeof each === 'string' ? each.slice(start, end) : [each[0] + start, end - start]);
    position += size;
  }
  return slice;
}

/** Where `before` has the probe, preferably at `from` or later. Failing that, where it has the probe's start near `from`, or -1. */
function placeOf(before: string, probe: string, from: number, skipped: number): number {
  const later = before.indexOf(probe, from);
  const found = later === -1 ? before.slice(0, from + probe.length).indexOf(probe) : later;
  if (found !== -1) return found;
  const near = before.slice(from, from + skipped + LONG_PROBE_LENGTH).indexOf(probe.slice(0, PROBE_LENGTH));
  return near === -1 ? -1 : from + near;
}

/** Of these positions in `before`, the one from which it agrees longest with `after` from `probed` on. */
function longestMatch(
  before: string,
  after: string,
  probed: number,
  positions: readonly number[],
): { readonly source: number; readonly length: number } {
  return positions
    .map((source) => ({ source, length: commonLength(before, source, after, probed) }))
    .reduce((best, each) => (each.length > best.length ? each : best));
}

/** Compares whole slices, which is many times faster than a loop over characters. */
function commonLength(a: string, aFrom: number, b: string, bFrom: number): number {
  const most = Math.min(a.length - aFrom, b.length - bFrom);
  let length = 0;
  for (let step = 2 ** (31 - Math.clz32(most)); step >= 1; step /= 2) {
    const [i, j] = [aFrom + length, bFrom + length];
    if (length + step <= most && a.slice(i, i + step) === b.slice(j, j + step)) length += step;
  }
  return length;
}

/** It does not begin inside a surrogate pair. */
function commonSuffixLength(a: string, b: string): number {
  const most = Math.min(a.length, b.length);
  let length = 0;
  while (length < most && a.charCodeAt(a.length - length - 1) === b.charCodeAt(b.length - length - 1))
    length += 1;
  return length > 0 && isInsidePair(b, b.length - length) ? length - 1 : length;
}

function isInsidePair(text: string, position: number): boolean {
  return (text.charCodeAt(position) & 0xfc00) === 0xdc00;
}
