/** The longest success of each task type and of each of its steps, among those that this leader has seen. */
import type { LedgerEvent } from '../../../domain/base/events.ts';
import { currentAttempt, type FleetState, type Task } from '../../../domain/base/state.ts';
import { foldedName } from '../../../domain/workflows/step-names.ts';
import { tookMsOf } from '../../../domain/workflows/step-times.ts';
import type { LoggedValue } from '../../../domain/workflows/workflows-model.ts';

/** Fewer successes say too little about how long one may take. */
const SUCCESSES_MIN = 20;
/** Bounds the memory where names are countless. */
const TYPES_MAX = 10_000;
const STEPS_MAX = 200;
/** How many retained tasks of a type are read, for the successes before this term. */
const RECALLED_MAX = 1_000;

interface Tally {
  count: number;
  longestMs: number;
}

/** By the folded name of a step. The key null has the attempts. */
type Tallies = Map<string | null, Tally>;

export class SuccessTimes {
  readonly #state: FleetState;
  readonly #seen = new Map<string, Tallies>();
  readonly #recalled = new Map<string, Tallies>();

  constructor(state: FleetState) {
    this.#state = state;
  }

  /** Call after the event has been applied. */
  observe(event: Extract<LedgerEvent, { type: 'task.saved' | 'task.completed' | 'task.suspended' }>): void {
    const task = this.#state.tasks.get(event.id);
    if (task === undefined) return;
    let tallies = this.#seen.get(task.spec.type);
    if (tallies === undefined) {
      if (this.#seen.size === TYPES_MAX) this.#seen.clear();
      this.#seen.set(task.spec.type, (tallies = new Map()));
    }
    if (event.type !== 'task.saved') addAttempt(tallies, task);
    else for (const value of event.values ?? []) addStep(tallies, value);
  }

  /** Null if there have been too few successes. `step` is null for the attempts of the type. */
  longestMs(type: string, step: string | null): number | null {
    const key = step === null ? null : foldedName(step);
    const seen = this.#seen.get(type)?.get(key);
    const recalled = this.#recalled.getOrInsertComputed(type, () => this.#recall(type)).get(key);
    // The two may have counted the same successes.
    if (Math.max(seen?.count ?? 0, recalled?.count ?? 0) < SUCCESSES_MIN) return null;
    return Math.max(seen?.longestMs ?? 0, recalled?.longestMs ?? 0);
  }

  /** Scans all tasks, once for each type that has had a long attempt. */
  #recall(type: string): Tallies {
    const { tasks } = this.#state;
    const tallies: Tallies = new Map();
    const ids = tasks
      .heads((each) => each.status === 'completed' && ('spec' in each ? each.spec : each.shape).type === type)
      .slice(-RECALLED_MAX)
      .map((each) => ('spec' in each ? each.spec : each).id);
    for (const task of ids.flatMap((id) => tasks.peek(id) ?? [])) {
      addAttempt(tallies, task);
      for (const value of task.durable?.saved.values() ?? []) addStep(tallies, value);
    }
    return tallies;
  }
}

function addAttempt(tallies: Tallies, task: Task): void {
  const attempt = currentAttempt(task);
  if (attempt !== undefined && attempt.endedAt !== null)
    add(tallies, null, attempt.endedAt - attempt.assignedAt);
}

/** The duration of a step with several tries includes the pauses between them. */
function addStep(
  tallies: Tallies,
  value: Pick<LoggedValue, 'name' | 'kind' | 'journal' | 'tookMs' | 'ms'>,
): void {
  if (value.kind !== 'step' || (value.journal?.tries ?? 1) > 1) return;
  const tookMs = tookMsOf(value);
  if (tookMs !== undefined) add(tallies, foldedName(value.name), tookMs);
}

function add(tallies: Tallies, key: string | null, ms: number): void {
  const tally = tallies.get(key);
  if (tally !== undefined) {
    tally.count += 1;
    tally.longestMs = Math.max(tally.longestMs, ms);
  } else if (key === null || tallies.size < STEPS_MAX) tallies.set(key, { count: 1, longestMs: ms });
}
