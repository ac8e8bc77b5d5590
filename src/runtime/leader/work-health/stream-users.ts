/**
 * Names the tasks that hold most of the value stream, and those that write most to it. Many small tasks can outweigh any single one, so
 * it names types too. Every agent sees the texts in heartbeats, so they have the ids of tasks and not their names.
 */
import { byteSize } from '../../../lib/byte-size.ts';
import { HeavyHitters } from '../../../lib/heavy-hitters.ts';
import { sumOf } from '../../../lib/sum.ts';
import { taskOf, type LedgerEvent } from '../../../domain/base/events.ts';
import type { TaskId } from '../../../domain/base/ids.ts';
import type { FleetState } from '../../../domain/base/state.ts';
import { CompressedTask } from '../../../domain/base/task-store.ts';
import { segmentBytes } from '../../../domain/values/segments.ts';
import type { Clock } from '../../../ports.ts';
import type { StorageView } from '../../../wire/views/storage.ts';
import { StorageSurvey } from '../../reads/storage/storage-survey.ts';

/** The types, and the tasks, that each of the two texts names. */
const NAMES_MAX = 3;
/** With this many counters, a writer's share is too low by at most 0.4 percentage points. */
const COUNTERS_MAX = 512;
/** A smaller share of the writes is not worth naming. */
const SHARE_MIN = 0.01;
/** A survey visits all tasks, so its result is used for this long, and for a further millisecond for each task. */
const SURVEY_PAUSE_MS = 10_000;

interface Users {
  readonly text: string;
  readonly types: readonly string[];
}

export class StreamWriters {
  readonly #state: FleetState;
  readonly #halfLifeMs: number;
  readonly #types = new HeavyHitters<string>(COUNTERS_MAX);
  readonly #tasks = new HeavyHitters<{ readonly id: TaskId; readonly type: string }>(COUNTERS_MAX);
  /** The bytes of the large values that were stored for the next event about a task. */
  #storedBytes = 0;
  /** Ledger time. */
  #fadedAt: number;

  /** A write counts half as much after each `halfLifeMs`. */
  constructor(state: FleetState, halfLifeMs: number) {
    this.#state = state;
    this.#halfLifeMs = Math.max(1, halfLifeMs);
    this.#fadedAt = state.at;
  }

  /** Call after the event has been applied. */
  observe(event: LedgerEvent): void {
    if (event.type === 'value.stored') this.#storedBytes += event.bytes;
    else if (event.type === 'segments.written')
      for (const { id, add } of event.tasks) this.#count(id, sumOf(add, segmentBytes));
    else if (this.#storedBytes > 0) {
      const id = taskOf(event);
      if (id !== null) this.#count(id, this.#storedBytes);
      if (id !== null || event.type === 'schedule.set') this.#storedBytes = 0;
    }
  }

  /** Null if nothing has been written in this term. */
  get users(): Users | null {
    const isNamed = ({ share }: { readonly share: number }): boolean => share >= SHARE_MIN;
    const percent = (share: number): string => `${Math.round(100 * share)} %`;
    const [types, tasks] = [this.#types.top(NAMES_MAX), this.#tasks.top(NAMES_MAX)];
    return usersOf(
      'written',
      types.filter(isNamed).map(({ label, share }) => ({ type: label, amount: percent(share) })),
      tasks.filter(isNamed).map(({ label, share }) => ({ ...label, amount: percent(share) })),
    );
  }

  #count(id: TaskId, bytes: number): void {
    const { tasks, at } = this.#state;
    const stored = tasks.head(id);
    if (stored === undefined) return;
    if (at >= this.#fadedAt + this.#halfLifeMs) {
      for (const each of [this.#types, this.#tasks])
        each.fade(2 ** ((this.#fadedAt - at) / this.#halfLifeMs));
      this.#fadedAt = at;
    }
    const { type } = stored instanceof CompressedTask ? stored.shape : stored.spec;
    this.#types.add(type, bytes, type);
    this.#tasks.add(id, bytes, { id, type });
  }
}

/** Keep one only while its text is needed, since its survey remembers the size of each compressed task. */
export class StreamHolders {
  readonly #state: FleetState;
  readonly #clock: Clock;
  readonly #survey: StorageSurvey;
  #users: Users | null = null;
  /** Monotonic time. Infinity during a survey. */
  #surveyAt = -Infinity;

  constructor(state: FleetState, clock: Clock) {
    this.#state = state;
    this.#clock = clock;
    this.#survey = new StorageSurvey({ state: () => state }, 'stream');
  }

  /** Null until the first survey is done. That of a small fleet is done at once. */
  get users(): Users | null {
    if (this.#clock.now() >= this.#surveyAt) {
      this.#surveyAt = Infinity;
      this.#survey.request(this.#clock, (view) => {
        this.#users = holdersOf(view);
        this.#surveyAt = this.#clock.now() + SURVEY_PAUSE_MS + this.#state.tasks.size;
      });
    }
    return this.#users;
  }
}

function holdersOf({ types, largest }: StorageView): Users | null {
  const named = <Row extends { readonly streamBytes: number }>(rows: readonly Row[]): (Row & Amount)[] =>
    rows
      .filter(({ streamBytes }) => streamBytes > 0)
      .slice(0, NAMES_MAX)
      .map((row) => ({ ...row, amount: byteSize(row.streamBytes) }));
  return usersOf('held', named(types), named(largest));
}

interface Amount {
  readonly amount: string;
}

function usersOf(
  verb: 'held' | 'written',
  types: readonly (Amount & { readonly type: string })[],
  tasks: readonly (Amount & { readonly type: string; readonly id: string })[],
): Users | null {
  if (types.length === 0) return null;
  const byType = types.map(({ type, amount }) => `\`${type}\` (${amount})`).join(', ');
  const byTask = tasks.map(({ id, type, amount }) => `${id} (\`${type}\`, ${amount})`).join(', ');
  const text = `Most is ${verb} by tasks of type ${byType}${byTask === '' ? '' : `; among single tasks, by ${byTask}`}`;
  return { text, types: [...types, ...tasks].map(({ type }) => type) };
}
