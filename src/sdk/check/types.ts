/** The options and the report of `fleet.check` for handlers. */
import type { NamedOperation } from '../../runtime/agent/attempts/divergence.ts';
import type { CheckOptions, CheckReport } from '../fleet/statecharts.ts';
import type { Handler } from '../tasks/handler.ts';
import type { TaskHandler } from '../definition/binding.ts';

/** One result of `handle`, or what the option `tasks` of `joinFleet` takes. */
export type CheckedHandlers = TaskHandler | readonly TaskHandler[] | Readonly<Record<string, Handler>>;

export interface HandlerCheckOptions extends CheckOptions {
  /**
   * How long one replay may take before its task counts as `undecided`. Default one minute, or more if the journal shows that the task's
   * I/O outside steps took longer.
   */
  readonly taskTimeoutMs?: number | undefined;
  /** Ids of tasks to leave out, and `schedule:NAME` for a schedule. Default none. */
  readonly ignore?: readonly string[] | undefined;
  /** Called after each task with the number that is done, and the number of open tasks at the start. Default none. */
  readonly onProgress?: ((done: number, total: number) => void) | undefined;
}

/**
 * - `follows`: the replay reaches every journal entry.
 * - `adds`: the replay first meets a step or wait that is listed in `changed`. The check cannot see past that.
 * - `diverges`: the replay misses a journal entry, or contradicts one.
 * - `refused`: the task needs a higher version, a schema refuses its payload or an unread message, or the handler has a mistake.
 * - `undecided`: the handler hangs, defers or leaves an error unhandled, or the task could not be read.
 */
export type ReplayVerdict = 'follows' | 'adds' | 'diverges' | 'refused' | 'undecided';

/** Tasks for which a check has found the same. Names that differ only in numbers or ids count as equal. */
export interface ReplayGroup {
  readonly type: string;
  /** Of the handler that would run them. Null if there is none, or if they could not be read. */
  readonly version: number | null;
  /** Whether that handler has `replay: 'strict'`. Otherwise a deployment may go on where the check diverges. */
  readonly isStrict: boolean;
  readonly verdict: ReplayVerdict;
  /** The first record that the first example does not reach, as `{ kind, name }`, or null. */
  readonly expected: NamedOperation | null;
  /** What it begins in that place, or null. With `adds`, the added step. */
  readonly instead: NamedOperation | null;
  /** What happens to the first example. With `follows` it is null, or names an unread message whose type the schema lacks. */
  readonly reason: string | null;
  readonly count: number;
  /** Up to five tasks. The id of a schedule is `schedule:NAME`. */
  readonly examples: readonly { readonly id: string; readonly name: string | null }[];
}

/** What `fleet.check` found for handlers. */
export interface HandlerCheckReport {
  /** No task diverges or is refused, and no instance is stuck. */
  readonly ok: boolean;
  /** The number of open workflows with each verdict. `refused` and `undecided` also count other tasks and schedules. */
  readonly counts: Readonly<Record<ReplayVerdict, number>>;
  /**
   * The numbers of open tasks that were not replayed, because they use `save` or `saved` (`checkpoints`), or have no recorded step or wait
   * (`withoutSteps`).
   */
  readonly skipped: { readonly checkpoints: number; readonly withoutSteps: number };
  /**
   * The workflows in groups of `{ type, version, isStrict, verdict, expected, instead, reason, count, examples }`, the worst first. A
   * group has up to five `examples`, each with `id` and `name`.
   */
  readonly groups: readonly ReplayGroup[];
  /** The result for the stored states of the actors and machines among the handlers. */
  readonly instances: CheckReport;
  /** Risks that do not affect `ok`, each with its remedy, such as a source that seems to be renamed. Absent if there are none. */
  readonly warnings?: readonly string[];
  /**
   * The open tasks for which you passed no handler. `version` is the version that they need, or null if you passed no handler of that type
   * at all. They do not affect `ok`.
   */
  readonly unhandled?: readonly {
    readonly type: string;
    readonly version: number | null;
    readonly count: number;
  }[];
}
