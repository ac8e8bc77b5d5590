/** Warns when work throws `Cancelled` although it has had an effect, or may have. The cleanup gets no result, and so may not undo that. */
import { counted } from '../../../lib/counted.ts';
import type { Mailbox } from '../journal/mailbox.ts';
import type { Operation } from '../journal/operation.ts';

/** `running` is a step that has outlasted the time for which a cancellation waits. */
export function warningOfHiddenEffects(
  { kind, name, wait }: Operation,
  running: Operation | undefined,
  mailbox: Mailbox | undefined,
): string | null {
  const keys = wait?.keys?.() ?? [];
  if (wait?.isPause === true) return warningOfEarlierTry(name);
  if (running !== undefined)
    return `${kind} ${name} throws Cancelled while step ${running.name} is still running, so the cleanup may come before that step's effect`;
  if (kind === 'request' && keys.length > 0)
    return `request ${name} throws Cancelled, but is not withdrawn, and its task may still act on it`;
  const completed = keys.filter((key) => mailbox?.children.get(key)?.status === 'completed');
  return completed.length === 0
    ? null
    : `call ${name} throws Cancelled, and gives no result of the ${counted(completed.length, 'task')} that had completed; to undo their work, call each by itself`;
}

/** Call when a wait throws `Cancelled`. A `call` can wait for its children only if it has asked for that when it submitted them. */
export function warningOfUnawaitedChildren({ kind, name, wait }: Operation): string | null {
  if (kind !== 'call' || wait?.stoppedAt !== undefined || (wait?.keys?.() ?? []).length === 0) return null;
  return `call ${name} throws Cancelled without waiting for its children, because it did not ask for that when it began, as without cleanupMs; their cleanup may come after this task's`;
}

export function warningOfAbortedRepeat(step: string): string {
  return `step ${step} was cut off by a crash, and runs again with an aborted signal, so it may not report what it had done; let the cleanup check for that, or give the step { cancellable: false }`;
}

export function warningOfEarlierTry(step: string): string {
  return `step ${step} throws Cancelled, but an earlier try may have had its effect; let the cleanup check for that, or give the step { cancellable: false }`;
}
