/** Reads records from the value stream, for the leader and for `conclave verify`. */
import { liveRecords, mismatchOf, type StreamFacts } from '../../domain/values/stream-room.ts';
import type { FleetState } from '../../domain/base/state.ts';
import type { Reference } from '../../domain/base/stored-value.ts';
import { getOrMake } from '../../lib/get-or-make.ts';
import type { ValueStream, ValueStreamInfo, ValueReadOutcome } from '../../ports.ts';
import { answerTo, available, type Coroutine } from '../../coroutine.ts';
import { digestOf } from '../../wire/encoding/digest.ts';

/** The record's bytes as they are stored, or null if its message is missing. Throws `Abandoned`. */
export function* readRecord(
  stream: ValueStream,
  id: string,
  { sequence, offset, length }: Omit<Reference, 'hash'>,
): Coroutine<Uint8Array | null> {
  const read = available(yield* answerTo<ValueReadOutcome>((done) => stream.read({ id, sequence }, done)));
  return read.kind === 'message' ? read.data.subarray(offset, offset + length) : null;
}

export function isIntact(data: Uint8Array, { hash }: Reference): boolean {
  return digestOf(data) === hash;
}

export interface ValuesReport {
  /** Null if the ledger or the broker has no value stream. */
  readonly stream: StreamFacts | null;
  readonly problems: readonly string[];
}

/** Compares the stream with the state. `isThorough` also reads every live record. Throws `Abandoned`. */
export function* inspectValues(
  stream: ValueStream,
  state: FleetState,
  isThorough: boolean,
): Coroutine<ValuesReport> {
  const known = state.valueStream;
  if (known === null) return { stream: null, problems: [] };
  const info = available(yield* answerTo<ValueStreamInfo>((done) => stream.describe(done)));
  const found = info.kind === 'found' ? info : null;
  const mismatch = mismatchOf(state, found, known.last);
  if (mismatch !== null) return { stream: found, problems: [`the value stream ${mismatch}`] };
  const damaged = new Map<string, string>();
  for (const record of isThorough ? liveRecords(state) : []) {
    const data = yield* readRecord(stream, known.id, record);
    if (data !== null && isIntact(data, record)) continue;
    const [task = ''] = state.values.get(record.value)?.holders ?? [];
    damaged.set(record.value, damageText(record.sequence, task, data));
  }
  const segments = isThorough ? yield* damagedSegments(stream, known.id, state) : [];
  return { stream: found, problems: [...damaged.values(), ...segments] };
}

/** Reads each pack once, and reports the first task that it fails. */
function* damagedSegments(
  stream: ValueStream,
  id: string,
  { tasks, packs }: FleetState,
): Coroutine<string[]> {
  const byPack = new Map<number, { readonly task: string; readonly part: Reference }[]>();
  for (const { spec, segments = [] } of packs.size === 0 ? [] : tasks.values())
    for (const part of segments.flatMap(({ parts }) => parts))
      getOrMake(byPack, part.sequence, () => []).push({ task: spec.id, part });
  const problems: string[] = [];
  for (const [sequence, needed] of byPack) {
    const data = yield* readRecord(stream, id, { sequence, offset: 0, length: Infinity });
    const failed = needed.find(
      ({ part }) => data === null || !isIntact(data.subarray(part.offset, part.offset + part.length), part),
    );
    if (failed !== undefined) problems.push(damageText(sequence, failed.task, data));
  }
  return problems;
}

function damageText(sequence: number, task: string, data: Uint8Array | null): string {
  return `message ${sequence} of the value stream, which task ${task} needs, is ${data === null ? 'missing' : 'damaged'}`;
}
