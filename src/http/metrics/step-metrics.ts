/** The metrics by step. Names are folded, and only so many get a series, because a name may hold any text. */
import type { EventOf, LedgerEvent } from '../../domain/base/events.ts';
import type { TaskId } from '../../domain/base/ids.ts';
import type { FleetState } from '../../domain/base/state.ts';
import { typeOf } from '../../domain/fleet/task-table.ts';
import { followsFailedTry, recordKinds } from '../../domain/workflows/step-kinds.ts';
import { foldedName } from '../../domain/workflows/step-names.ts';
import { tookMsOf } from '../../domain/workflows/step-times.ts';
import { getOrMake } from '../../lib/get-or-make.ts';
import { fromJsonText } from '../../wire/encoding/json-text.ts';
import { OTHER, type Meter } from './metric-values.ts';

const STEPS_MAX = 200;
/** So that a type whose names never repeat leaves capacity for the others. */
const STEPS_PER_TYPE_MAX = 40;

type Labels = Readonly<Record<'type' | 'step', string>>;

export class StepMetrics {
  readonly #meter: Meter;
  readonly #state: () => FleetState;
  /** By type: the steps that have series. */
  readonly #steps = new Map<string, Set<string>>();
  #count = 0;

  constructor(meter: Meter, state: () => FleetState) {
    this.#meter = meter;
    this.#state = state;
    this.#startCounters({ type: OTHER, step: OTHER });
  }

  /** Call after the event has been applied. */
  count(event: LedgerEvent): void {
    if (event.type === 'task.saved') this.#saved(event);
    if (event.type !== 'task.attemptFailed' && event.type !== 'task.failed') return;
    const { step, isStored = false } = event.blame ?? {};
    // A stored failure was counted when it was saved.
    if (step !== undefined && !isStored && !('isDeferred' in event)) this.#failed(event.id, step);
  }

  #saved({ id, values = [] }: EventOf<'task.saved'>): void {
    for (const logged of values) {
      const { name, kind, value, journal } = logged;
      const tookMs = tookMsOf(logged);
      if (kind === 'step' && tookMs !== undefined && journal?.mark === undefined)
        this.#meter.observe('conclave_step_seconds', this.#labelsOf(id, name), tookMs / 1_000);
      else if (kind === recordKinds.failure && journal?.mark !== 'cancelled')
        this.#failed(id, journal?.of ?? name);
      else if (
        kind === recordKinds.try &&
        journal?.mark === undefined &&
        typeof value === 'string' &&
        followsFailedTry(fromJsonText(value))
      )
        this.#meter.add('conclave_step_retries_total', this.#labelsOf(id, name));
    }
  }

  #failed(id: TaskId, name: string): void {
    this.#meter.add('conclave_step_failures_total', this.#labelsOf(id, name));
  }

  #labelsOf(id: TaskId, name: string): Labels {
    const task = this.#state().tasks.head(id);
    const labels = { type: task === undefined ? OTHER : typeOf(task), step: foldedName(name) };
    const known = this.#steps.get(labels.type);
    if (known?.has(labels.step) === true) return labels;
    if (this.#count >= STEPS_MAX || (known?.size ?? 0) >= STEPS_PER_TYPE_MAX)
      return { type: known === undefined ? OTHER : labels.type, step: OTHER };
    getOrMake(this.#steps, labels.type, () => new Set<string>()).add(labels.step);
    this.#count += 1;
    this.#startCounters(labels);
    return labels;
  }

  #startCounters(labels: Labels): void {
    // `increase()` would miss the first failure of a series that begins with it.
    this.#meter.add('conclave_step_retries_total', labels, 0);
    this.#meter.add('conclave_step_failures_total', labels, 0);
  }
}
