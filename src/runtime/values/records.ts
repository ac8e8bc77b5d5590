/** Checks records of the value stream against their digests, and finds who needs them. For the leader, and for `conclave verify`. */
import { mismatchOf, type StreamFacts } from '../../domain/values/stream-capacity.ts';
import type { FleetState } from '../../domain/base/state.ts';
import type { Reference } from '../../domain/base/stored-value.ts';
import { bySequence, holdersOf, needsOfSegments, needsOfRecords } from '../../domain/values/needs.ts';
import type { Need } from '../../domain/values/values-model.ts';
import type { ValueStream, ValueStreamInfo, ValueReadOutcome } from '../../ports.ts';
import { answerTo, available, type Coroutine } from '../../coroutine.ts';
import { namesAndRest } from '../../lib/name-list.ts';
import { digestOf } from '../../wire/encoding/digest.ts';

/**
 * Why a read gave nothing, as a phrase that follows `message 7`. Neither proves a loss: nats-server reports a message as missing whenever
 * it cannot load it, and another replica may be sound.
 */
export type Flaw = 'is missing' | 'does not match its digest';

/** Tasks that a search looks at between two pauses. Each may have to be decompressed. */
const TASKS_AT_ONCE = 1_000;

/** The bytes that a reference names, if they match its digest or it has none. `message` is null if the broker did not return it. */
export function partIn(message: Uint8Array | null, { offset, length, hash }: Reference): Uint8Array | Flaw {
  if (message === null) return 'is missing';
  const data = message.subarray(offset, offset + length);
  return (hash === '' ? data.length === length : digestOf(data) === hash)
    ? data
    : 'does not match its digest';
}

/** Searches all tasks for the parts that they have in these packs. The state may change during a pause. */
export function* needsInPacks(
  { tasks, packs }: FleetState,
  sequences: ReadonlySet<number>,
  pause?: () => Coroutine<void>,
): Coroutine<Need[]> {
  const needs: Need[] = [];
  if (![...sequences].some((sequence) => packs.has(sequence))) return needs;
  let searched = 0;
  for (const task of tasks.values()) {
    needs.push(...needsOfSegments(task).filter(({ part }) => sequences.has(part.sequence)));
    searched += 1;
    if (pause !== undefined && searched % TASKS_AT_ONCE === 0) yield* pause();
  }
  return needs;
}

export interface ValuesReport {
  /** Null if the ledger or the broker has no value stream. */
  readonly stream: StreamFacts | null;
  readonly problems: readonly string[];
}

/**
 * Compares the stream with the state. `isThorough` also reads every live record. Throws `Abandoned`.
 *
 * A running fleet purges the messages that it no longer needs, and with a short grace it does so while this reads. The ledger always
 * releases a message first. So a message counts as lost only if the state that `catchUp` returns afterwards still needs it.
 */
export function* inspectValues(
  stream: ValueStream,
  state: FleetState,
  isThorough: boolean,
  catchUp?: () => Coroutine<FleetState>,
): Coroutine<ValuesReport> {
  if (state.valueStream === null) return { stream: null, problems: [] };
  const { id, last } = state.valueStream;
  const info = available(yield* answerTo<ValueStreamInfo>((done) => stream.describe(done)));
  const found = info.kind === 'found' ? info : null;
  let latest = state;
  if (catchUp !== undefined && mismatchOf(latest, found, last) !== null) latest = yield* catchUp();
  const mismatch = mismatchOf(latest, found, last);
  if (mismatch !== null) return { stream: found, problems: [`the value stream ${mismatch}`] };
  let flaws = isThorough ? yield* unreadableMessages(stream, id, latest) : new Map<number, string>();
  if (catchUp !== undefined && flaws.size > 0)
    flaws = yield* unreadableMessages(stream, id, yield* catchUp(), new Set(flaws.keys()));
  return { stream: found, problems: [...flaws.values()] };
}

/** Reads each live message once, or those of them in `only`. Returns, by sequence, a text with the tasks that a message fails. */
function* unreadableMessages(
  stream: ValueStream,
  id: string,
  state: FleetState,
  only?: ReadonlySet<number>,
): Coroutine<Map<number, string>> {
  const all = [
    ...needsOfRecords(state),
    ...(yield* needsInPacks(state, only ?? new Set(state.packs.keys()))),
  ];
  const problems = new Map<number, string>();
  for (const [sequence, needs] of bySequence(all)) {
    if (only?.has(sequence) === false) continue;
    const read = available(yield* answerTo<ValueReadOutcome>((done) => stream.read({ id, sequence }, done)));
    const message = read.kind === 'message' ? read.data : null;
    const failed = needs.filter(({ part }) => typeof partIn(message, part) === 'string');
    const tasks = holdersOf(state, failed);
    const flaw = message === null ? 'missing' : 'damaged';
    const noun = failed.some((need) => 'block' in need || 'pack' in need) ? '' : 'task ';
    const who = tasks.length === 1 ? `${noun}${tasks.join()} needs` : `tasks ${namesAndRest(tasks)} need`;
    if (tasks.length > 0)
      problems.set(sequence, `message ${sequence} of the value stream, which ${who}, is ${flaw}`);
  }
  return problems;
}
