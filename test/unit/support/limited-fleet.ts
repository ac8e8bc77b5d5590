/** An in-memory fleet in format 3, with a placement that observes its events as a leader's does. */
import { decideLimit, type LimitSpec } from '../../../src/domain/limits/decide-limits.ts';
import type { LedgerEvent } from '../../../src/domain/base/events.ts';
import type { TaskId } from '../../../src/domain/base/ids.ts';
import { decidePlacement } from '../../../src/domain/placement/decide-placement.ts';
import { Placement } from '../../../src/domain/placement/placement.ts';
import type { PlacementOptions } from '../../../src/domain/placement/placement-options.ts';
import type { TaskRequest } from '../../../src/domain/tasks/decide-tasks.ts';
import { accept, Harness } from './harness.ts';

export type Given = Partial<TaskRequest> & { group?: string | undefined; cost?: number };

export class LimitedFleet extends Harness {
  readonly options: PlacementOptions;
  placement: Placement;
  beforeEvent: (event: LedgerEvent) => void = () => undefined;
  afterEvent: (event: LedgerEvent) => void = () => undefined;

  constructor(options: PlacementOptions = { loadOf: () => 0, isEligible: () => true }) {
    super();
    this.options = options;
    this.placement = new Placement(this.state, options);
    const { emit } = this;
    this.emit = (event) => {
      this.beforeEvent(event);
      emit(event);
      this.placement.observe(event);
      this.afterEvent(event);
    };
  }

  limit(name: string, spec: LimitSpec | null): void {
    accept(decideLimit(this, name, spec));
  }

  add({ group, cost, ...rest }: Given = {}, times = 1): readonly TaskId[] {
    const options = { ...(group === undefined ? {} : { group }), ...(cost === undefined ? {} : { cost }) };
    const task = Object.keys(options).length === 0 ? rest : { ...rest, options };
    return this.submitAll(Array.from({ length: times }, () => task));
  }

  /** Returns the tasks that were assigned. `capacity` is the number of events that fit. */
  place(capacity = Infinity): TaskId[] {
    const assigned: TaskId[] = [];
    const { afterEvent } = this;
    this.afterEvent = (event) => {
      if (event.type === 'task.assigned') assigned.push(event.id);
      afterEvent(event);
    };
    decidePlacement(this, this.placement, () => capacity - assigned.length);
    this.afterEvent = afterEvent;
    return assigned;
  }

  /** A new leader has only the state. */
  failOver(): void {
    this.lead();
    this.placement = new Placement(this.state, this.options);
  }

  groupsOf(ids: readonly TaskId[]): (string | undefined)[] {
    return ids.map((id) => this.task(id).spec.options?.group);
  }
}
