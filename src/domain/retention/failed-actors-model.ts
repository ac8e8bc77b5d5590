/**
 * The actors that have failed. Dropping one would free its name, and the next call would start from the initial state as if nothing had
 * happened. So they are in no queue of ended tasks, and take capacity as open tasks do.
 */
import { defineModel } from '../base/feature-model.ts';
import type { TaskId } from '../base/ids.ts';
import { orderedSet } from '../base/state-parts.ts';

export interface FailedActorsState {
  /** In the order of their failures. */
  readonly failedActors: Set<TaskId>;
}

export const failedActorsModel = defineModel<object, FailedActorsState>()({
  events: {},
  state: { failedActors: orderedSet() },
});
