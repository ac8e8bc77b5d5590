/** Moves parts of tasks to the value stream, in batches: it writes them first, and then records those that are still current. */
import type { LedgerEvent } from '../../../domain/base/events.ts';
import { formatFor } from '../../../domain/base/format-table.ts';
import type { Task } from '../../../domain/base/state.ts';
import {
  decideDepartures,
  planDeparture,
  type Plan,
  type WrittenPlan,
} from '../../../domain/cold/departures.ts';
import { roomOf } from '../../../domain/values/stream-room.ts';
import { Abandoned, answerTo, inLanes, type Coroutine } from '../../../coroutine.ts';
import { Timeout } from '../../messaging/timeout.ts';
import { Candidates, type Leaver } from './candidates.ts';
import { PackWriter } from './packs.ts';
import { readSources, writeSegments } from './plan-segments.ts';
import type { StreamKeeper, ValuesLeader } from './stream-keeper.ts';

const BATCH_TASKS_MAX = 1_000;
const BATCH_BYTES = 4_194_304;
/** Tasks whose older segments are read at once. */
const LANES = 8;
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

  /** Bytes of idle tasks that are still in memory, including what their objects weigh. */
  get idleBytes(): number {
    return this.#candidates.idleBytes;
  }

  /** Call after the event has been applied. */
  observe(event: LedgerEvent): void {
    this.#candidates.observe(event);
    if (event.type === 'values.lost' || event.type === 'values.givenUp') this.#losses += 1;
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
    const { facts, load } = keeper;
    if (facts === null || load === null) throw new Abandoned();
    const { live, fill } = roomOf('segments', load);
    const room = Math.min(live, fill);
    if (room <= 0) throw new Abandoned();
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
    function* plans(): Generator<[Task, Plan]> {
      const seen = new Set<string>();
      for (const candidate of candidates.take(options.ledgerNow())) {
        const planned = planOf(candidate);
        if (planned === null) continue;
        taken.push(candidate);
        // Two plans for one task would use the same segment ids.
        const isFirst = !seen.has(candidate.id);
        seen.add(candidate.id);
        if (isFirst) yield planned;
        if (taken.length >= BATCH_TASKS_MAX || writer.bytes >= Math.min(BATCH_BYTES, room)) return;
      }
    }
    try {
      yield* inLanes(plans(), LANES, function* ([task, wanted]) {
        const older = yield* readSources(task, wanted, (segment) => keeper.segments.read(facts.id, segment));
        written.push(writeSegments(wanted, older, { writer, format: state.format }));
      });
      yield* writer.write();
      yield* keeper.commit((context) => {
        if (losses === this.#losses) decideDepartures(context, written, eventBytes);
      });
    } finally {
      const isCompressed = ({ id }: Leaver): boolean => state.tasks.isCompressed(id);
      for (const each of taken) if (!isCompressed(each) && planOf(each) !== null) candidates.giveBack(each);
    }
  }
}
