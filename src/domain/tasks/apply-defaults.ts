/** How a task gets the defaults that its agent has evaluated. */
import { valuesIn } from '../base/bytes.ts';
import { isDaemon } from '../base/daemon.ts';
import type { EventOf } from '../base/events.ts';
import { given } from '../base/fields.ts';
import type { FleetState, Task } from '../base/state.ts';
import { noteNotBegun } from '../versions/apply-versions.ts';
import { expectDaemon } from './apply-daemon.ts';
import { patienceWith } from './patient-tasks.ts';
import { forgetUsedTries } from '../workflows/used-tries.ts';

export function applyDefaults(
  state: FleetState,
  task: Task,
  { changes, notBefore }: EventOf<'task.defaulted'>,
): void {
  task.spec = { ...task.spec, ...changes, notBefore: notBefore ?? task.spec.notBefore };
  const isPatient = patienceWith(state, task.spec.isPatient, changes);
  if (isPatient !== task.spec.isPatient) {
    const { isPatient: _, ...spec } = task.spec;
    task.spec = { ...spec, ...given({ isPatient }) };
  }
  forgetUsedTries(task);
  task.valueBytes = valuesIn(task);
  task.dueAt = notBefore;
  task.ownOptions = undefined;
  task.defaultedIn = task.attempt;
  // The retries that a throwing function has used must leave the handler its first attempt.
  task.failures = Math.min(task.failures, task.spec.maxRetries);
  noteNotBegun(task);
  if (isDaemon(task.spec)) expectDaemon(state, task);
}
