/** Reads a range of a large value, which may be an edit of the bytes that the value stream has. */
import type { Reference } from '../../../domain/base/stored-value.ts';
import { lengthOf } from '../../../domain/values/apply-values.ts';
import { stretchesIn, type Stretch, type TextEdit } from '../../../lib/text-edit.ts';
import type { Coroutine } from '../../../coroutine.ts';
import type { Flaw } from '../../values/records.ts';
import type { StreamKeeper } from './stream-keeper.ts';

/** Where a value's bytes are. It has no records if they were lost. */
export interface ValuePlace {
  readonly records: readonly Reference[];
  readonly edit?: TextEdit | undefined;
}

interface Part {
  /** Undefined if all of the part is in the edit. */
  readonly record: Reference | undefined;
  /** Their positions count from the start of the record. */
  readonly stretches: readonly Stretch[];
}

/** At most `bytesMax` bytes from `offset` on. It reads one record, so the part ends where another would be needed. */
export function* readPart(
  keeper: Pick<StreamKeeper, 'read'>,
  place: ValuePlace,
  offset: number,
  bytesMax: number,
): Coroutine<Buffer | { readonly sequence: number; readonly flaw: Flaw }> {
  const { record, stretches } = partAt(place, offset, bytesMax);
  let stored: Uint8Array = Buffer.alloc(0);
  if (record !== undefined) {
    const data = yield* keeper.read(record);
    if (typeof data === 'string') return { sequence: record.sequence, flaw: data };
    stored = data;
  }
  return Buffer.concat(
    stretches.map((each) =>
      typeof each === 'string' ? Buffer.from(each, 'latin1') : stored.subarray(each[0], each[0] + each[1]),
    ),
  );
}

function partAt({ records, edit }: ValuePlace, offset: number, bytesMax: number): Part {
  const whole = edit ?? { text: '', copies: [0, 0, lengthOf(records)] };
  const stretches: Stretch[] = [];
  let found: ReturnType<typeof recordAt> | undefined;
  for (const each of stretchesIn(whole, offset, bytesMax)) {
    if (typeof each === 'string') {
      stretches.push(each);
      continue;
    }
    found ??= recordAt(records, each[0]);
    const from = each[0] - found.start;
    const available = from < 0 ? 0 : (found.record?.length ?? 0) - from;
    if (available > 0) stretches.push([from, Math.min(each[1], available)]);
    if (available < each[1]) break;
  }
  return { record: found?.record, stretches };
}

function recordAt(
  records: readonly Reference[],
  position: number,
): { readonly record: Reference | undefined; readonly start: number } {
  let start = 0;
  for (const record of records) {
    if (position < start + record.length) return { record, start };
    start += record.length;
  }
  return { record: undefined, start };
}
