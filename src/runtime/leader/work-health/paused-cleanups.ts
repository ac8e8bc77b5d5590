/**
 * Warns when a pause holds a cleanup. Its task then stays open until the resume, so a script that pauses, cancels and waits before it resumes
 * would wait for ever. Each type gets one warning until some work is resumed, and the fleet's health does not change.
 */
import type { EventOf } from '../../../domain/base/events.ts';
import type { FleetState } from '../../../domain/base/state.ts';
import { commandText } from '../../../domain/base/work-problems.ts';
import type { Log } from '../../messaging/log.ts';

/** Types may be computed, so only this many are remembered and warned of. */
const TYPES_MAX = 1_000;

export class PausedCleanups {
  readonly #fleet: string;
  readonly #state: FleetState;
  readonly #log: Log;
  readonly #warned = new Set<string>();

  constructor(fleet: string, state: FleetState, log: Log) {
    this.#fleet = fleet;
    this.#state = state;
    this.#log = log;
  }

  held({ id, cause }: EventOf<'task.cleanupHeld'>): void {
    const type = cause === 'pause' ? this.#state.tasks.peek(id)?.spec.type : undefined;
    if (type === undefined || this.#warned.has(type) || this.#warned.size >= TYPES_MAX) return;
    this.#warned.add(type);
    this.#log.warn(
      { task: id, type },
      `a pause holds the cleanup of a run of ${type}, which stays open until the resume; to end it without its cleanup, run ${commandText(this.#fleet, `cancel ${id} --force`)}`,
    );
  }

  resumed(): void {
    this.#warned.clear();
  }
}
