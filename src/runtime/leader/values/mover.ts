/** Moves parts of tasks to the value stream, in batches: it writes them first, and then records those that are still current. */
import type { LedgerEvent } from '../../../domain/base/events.ts';
import { formatFor } from '../../../domain/base/format-table.ts';
import type { Task } from '../../../domain/base/state.ts';
import {
  isStub,
  segmentNeededBy,
  stub,
  type JsonText,
  type LargeValue,
} from '../../../domain/base/stored-value.ts';
import { storedBytes } from '../../../domain/base/stored-bytes.ts';
import type { Piece } from '../../../domain/cold/core.ts';
import {
  decideDepartures,
  planDeparture,
  type LogPlan,
  type Plan,
  type WrittenPlan,
} from '../../../domain/cold/departures.ts';
import { segmentsOf, type Segment } from '../../../domain/values/segments.ts';
import { streamShares } from '../../../domain/values/stream-room.ts';
import type { DurableValue } from '../../../domain/workflows/workflow-state.ts';
import { Abandoned, answerTo, type Coroutine } from '../../../coroutine.ts';
import { encodeMsgpack } from '../../../wire/encoding/msgpack.ts';
import { Timeout } from '../../messaging/timeout.ts';
import type { SavedItem } from '../../values/cold-reader.ts';
import { isReadable } from '../../values/segment-reader.ts';
import { Candidates, type Leaver } from './candidates.ts';
import { PackWriter } from './packs.ts';
import type { StreamKeeper, ValuesLeader } from './stream-keeper.ts';

const BATCH_TASKS_MAX = 1_000;
const BATCH_BYTES = 4_194_304;
/** Tasks that move because of their age wait this long for others. */
const LINGER_MS = 1_000;
/** After a failure the pause doubles from the first to the second. A stream that exists is tried at least as often as it is inspected. */
const PAUSE_MS_MIN = 250;
const PAUSE_MS_MAX = 300_000;

export class Mover {
  readonly #leader: ValuesLeader;
  readonly #keeper: StreamKeeper;
  readonly #candidates: Candidates;
  readonly #timer: Timeout;
  /** `paused`: after a failure. `lingering`: until the longest idle task is due. */
  #phase: 'free' | 'lingering' | 'busy' | 'paused' = 'free';
  #failures = 0;
  #losses = 0;
  /** No message below this is written and not yet recorded. */
  lowestSequence = Infinity;

  constructor(leader: ValuesLeader, keeper: StreamKeeper) {
    this.#leader = leader;
    this.#keeper = keeper;
    this.#candidates = new Candidates(leader.state, leader.options.settings);
    this.#timer = new Timeout(leader.options.clock.ledgerClock ?? leader.options.clock);
  }

  /** Whether its last batch could not be written. */
  get isStuck(): boolean {
    return this.#failures > 0;
  }

  /** Call after the event has been applied. */
  observe(event: LedgerEvent): void {
    this.#candidates.observe(event);
    if (event.type === 'values.lost') this.#losses += 1;
  }

  /** Call after each commit. */
  schedule(): void {
    const { state, options, phase } = this.#leader;
    if (this.#phase === 'busy' || this.#phase === 'paused' || phase === 'over') return;
    if (this.#candidates.isUrgent) this.#after('busy', 0);
    // Age alone is no reason to raise the format.
    else if (this.#phase === 'free' && state.format >= formatFor.coldTasks) {
      const { nextAt } = this.#candidates;
      if (nextAt !== null) this.#after('lingering', Math.max(0, nextAt - options.ledgerNow()) + LINGER_MS);
    }
  }

  close(): void {
    this.#timer.clear();
  }

  #after(phase: 'lingering' | 'busy' | 'paused', ms: number): void {
    this.#phase = phase;
    this.#timer.set(ms, () => {
      this.#phase = 'busy';
      this.#keeper.run(this.#pass(), (failed) => this.#passed(failed === undefined));
    });
  }

  #passed(isDone: boolean): void {
    const { state, options, phase } = this.#leader;
    this.lowestSequence = Infinity;
    this.#failures = isDone ? 0 : this.#failures + 1;
    this.#phase = 'free';
    const msMax = state.valueStream === null ? PAUSE_MS_MAX : options.settings.snapshotLookMs;
    if (isDone || phase === 'over') this.schedule();
    else this.#after('paused', Math.min(msMax, PAUSE_MS_MIN * 2 ** this.#failures));
  }

  *#pass(): Coroutine<undefined> {
    const [keeper, candidates] = [this.#keeper, this.#candidates];
    const { state, options } = this.#leader;
    if (!candidates.isUrgent && (candidates.nextAt ?? Infinity) > options.ledgerNow()) return;
    if (this.#leader.phase !== 'leading') throw new Abandoned();
    yield* answerTo(keeper.open.bind(keeper));
    const { facts } = keeper;
    if (facts === null) throw new Abandoned();
    const room = streamShares.segments * facts.bytesMax - facts.bytes;
    if (room <= 0) {
      keeper.foundFull();
      throw new Abandoned();
    }
    this.lowestSequence = (state.valueStream?.last ?? 0) + 1;
    const [losses, writer] = [this.#losses, new PackWriter(keeper)];
    const taken: Leaver[] = [];
    const written: WrittenPlan[] = [];
    const eventBytes = keeper.eventBytes;
    const planOf = ({ id, isCooling }: Leaver): [Task, Plan] | null => {
      const task = state.tasks.get(id);
      const limits = { isCooling, activeBytes: candidates.activeBytes, namesBytes: eventBytes / 2 };
      const plan = task === undefined ? null : planDeparture(state, task, limits);
      return task === undefined || plan === null ? null : [task, plan];
    };
    try {
      const seen = new Set<string>();
      for (const candidate of candidates.take(options.ledgerNow())) {
        const planned = planOf(candidate);
        if (planned === null) continue;
        taken.push(candidate);
        // Two plans for one task would use the same segment ids.
        if (!seen.has(candidate.id)) written.push(yield* this.#encode(...planned, writer, facts.id));
        seen.add(candidate.id);
        if (taken.length >= BATCH_TASKS_MAX || writer.bytes >= Math.min(BATCH_BYTES, room)) break;
      }
      yield* writer.write();
      yield* keeper.commit((context) => {
        if (losses === this.#losses) decideDepartures(context, written, eventBytes);
      });
    } finally {
      const isCompressed = ({ id }: Leaver): boolean => state.tasks.isCompressed(id);
      for (const each of taken) if (!isCompressed(each) && planOf(each) !== null) candidates.giveBack(each);
    }
  }

  /** A segment that cannot be read is not merged, so the plan may shrink. */
  *#encode(task: Task, wanted: Plan, writer: PackWriter, stream: string): Coroutine<WrittenPlan> {
    const older = new Map<number, readonly unknown[]>();
    const stubbed = new Set(wanted.values.flatMap(({ value }) => segmentNeededBy(value) ?? []));
    const sources = segmentsOf(task, 'saved').filter(({ id }) => stubbed.has(id));
    for (const segment of [...sources, ...wanted.logs.flatMap(({ merged }) => merged)]) {
      const content = yield* this.#keeper.segments.read(stream, segment);
      if (isReadable(content)) older.set(segment.id, content);
    }
    const values = wanted.values.filter(({ value }) => {
      const source = segmentNeededBy(value);
      return source === undefined || older.has(source);
    });
    const logs = wanted.logs.map((log): LogPlan =>
      log.merged.every(({ id }) => older.has(id)) ? log : { ...log, merged: [] },
    );
    const plan = { ...wanted, values, logs };
    const segments: Segment[] = [];
    const add = (kind: Segment['kind'], items: readonly unknown[], first = 0): void => {
      const parts = writer.add(plan.id, encodeMsgpack(items));
      segments.push({ kind, id: plan.nextId + segments.length, first, count: items.length, parts });
    };
    if (values.length > 0) add('saved', savedItemsOf(values, older));
    for (const { kind, tail, merged } of logs)
      add(
        kind,
        [...merged.flatMap(({ id }) => older.get(id) ?? []), ...tail.items],
        (merged[0] ?? tail).first,
      );
    if (plan.pieces !== null) add('core', withStubs(plan.pieces, plan));
    return { plan, segments };
  }
}

function savedItemsOf(
  values: readonly DurableValue[],
  older: ReadonlyMap<number, readonly unknown[]>,
): unknown[] {
  return values.map(({ name, value }) =>
    isStub(value)
      ? (older.get(value.segment) as readonly SavedItem[]).find(([each]) => each === name)
      : [name, value satisfies JsonText | LargeValue],
  );
}

/** The pieces as they are once the plan's values have moved to the first new segment. */
function withStubs(pieces: readonly Piece[], { values, nextId: segment }: Plan): readonly Piece[] {
  const moved = new Set(values);
  return pieces.map((piece) =>
    'value' in piece && moved.has(piece.value)
      ? { value: { ...piece.value, value: stub({ segment, bytes: storedBytes(piece.value.value) }) } }
      : piece,
  );
}
