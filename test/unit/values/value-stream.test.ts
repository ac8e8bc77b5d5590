/** The pure rules of the value stream. */
import { expect, test } from 'vitest';
import { charts } from '../../../actors/table.ts';
import type { DecisionContext } from '../../../src/domain/base/decision.ts';
import type { LedgerEvent } from '../../../src/domain/base/events.ts';
import { apply, type Author } from '../../../src/domain/fleet/apply.ts';
import { emptyState } from '../../../src/domain/fleet/empty-state.ts';
import {
  decideMoves,
  decideRelease,
  decideSeal,
  refusalOfUpload,
  storeValue,
} from '../../../src/domain/values/decide-values.ts';
import type { UploadedValue } from '../../../src/domain/base/stored-value.ts';
import { uploadedBytes } from '../../../src/domain/values/references.ts';
import { liveRecords } from '../../../src/domain/values/stream-capacity.ts';
import { encode } from '../../../src/wire/encoding/codec.ts';

function uploadAt(sequences: readonly number[], hash = `value-${sequences[0]}`): UploadedValue {
  const records = sequences.map((sequence) => ({ sequence, offset: 0, length: 10, hash: 'h'.repeat(22) }));
  return { hash, bytes: 10 * records.length, preview: '', stream: 'one', records };
}

/** A stream with one live value in each of these messages. */
function streamWith(...sequences: readonly number[]) {
  const state = emptyState();
  const emit = (event: LedgerEvent): void => apply(state, event, {} as Author, charts);
  const context = { state, emit } as DecisionContext;
  emit({ type: 'values.opened', stream: 'one' });
  for (const sequence of sequences) storeValue(context, uploadAt([sequence]));
  return { state, context, live: () => liveRecords(state).map(({ sequence }) => sequence) };
}

test('an upload at or below the seal, or to another stream, is refused', () => {
  const { state, context } = streamWith();
  decideSeal(context, 5);
  expect(refusalOfUpload(state, uploadAt([6, 7]))).toBeNull();
  expect(refusalOfUpload(state, uploadAt([5, 7]))?.problem.code).toBe('NOT_FOUND');
  expect(refusalOfUpload(state, { ...uploadAt([6]), stream: 'other' })?.problem.code).toBe('NOT_FOUND');
});

test('a copy is recorded only if its record is still where it was', () => {
  const { context, live } = streamWith(1, 2);
  storeValue(context, uploadAt([3], 'value-1'));
  decideMoves(context, [
    { hash: 'value-1', index: 0, from: 1, to: 4 },
    { hash: 'value-2', index: 0, from: 2, to: 5 },
    { hash: 'dropped', index: 0, from: 2, to: 6 },
  ]);
  expect(live()).toEqual([3, 5]);
});

test('a release stops below the first live message and at the seal', () => {
  const { state, context } = streamWith(4);
  for (const [sealed, released] of [
    [2, 2],
    [9, 3],
  ] as const) {
    decideSeal(context, sealed);
    decideRelease(context);
    expect(state.valueStream?.released).toBe(released);
  }
});

test.each([1, 1_024])('the room that is reserved for an upload of %i records is enough', (length) => {
  const upload = {
    ...uploadAt(
      Array.from({ length }, () => 2 ** 40),
      'h'.repeat(43),
    ),
    preview: '€'.repeat(256),
  };
  const records = upload.records.map((record) => ({ ...record, length: 262_144 }));
  expect(encode({ ...upload, records }, 'msgpack').length).toBeLessThan(uploadedBytes(upload));
});
