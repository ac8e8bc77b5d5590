/**
 * A task that another task calls or starts, and a failure hook, are patient: they get the default tries of `base/patience.ts`, unless
 * somebody has given them a count or a backoff. Their `maxRetries` remains for lost attempts, and for failures that are not their own.
 */
import type { DecisionContext } from '../base/decision.ts';
import type { Blame } from '../base/events.ts';
import type { Task } from '../base/state.ts';
import { defaultSettings } from '../settings/settings.ts';
import { recordKinds } from '../workflows/step-kinds.ts';
import type { TaskRequest } from './task-spec.ts';

/** A fleet whose setting `maxRetries` was changed has given every task a count. */
export function takesDefaultTries(
  { settings }: DecisionContext,
  { maxRetries, options }: TaskRequest<unknown>,
): boolean {
  return (
    maxRetries === null &&
    (options?.backoff ?? options?.daemon) === undefined &&
    settings.maxRetries === defaultSettings.maxRetries
  );
}

/** A step has had its own tries. And after a stored failure or that of a child, as in a `catch` that throws another error, each replay ends alike. */
export function usesDefaultTry({ spec, durable }: Task, blame: Blame | undefined): boolean {
  if (spec.isPatient !== true || blame?.step !== undefined) return false;
  const hasFailedChild = [...(durable?.mailbox.values() ?? [])].some(
    (each) => each.kind === 'child' && each.status !== 'completed',
  );
  return (
    !hasFailedChild && ![...(durable?.saved.values() ?? [])].some(({ kind }) => kind === recordKinds.failure)
  );
}
