/** Warns when work throws `Cancelled` although it has had an effect, or may have. The cleanup gets no result, and so may not undo that. */
import { counted } from '../../../lib/counted.ts';
import type { Mailbox } from '../journal/mailbox.ts';
import type { Operation } from '../journal/operation.ts';

/** `running` is a step that has outlasted the time for which a cancellation waits. */
export function warningOfHiddenEffects(
  { kind, name, wait, followsCompensation }: Operation,
  running: Operation | undefined,
  mailbox: Mailbox | undefined,
): string | null {
  const keys = wait?.keys?.() ?? [];
  if (running !== undefined)
    return `${kind} ${name} throws Cancelled while step ${running.name} is still running, so the cleanup may come before that step's effect`;
  if (followsCompensation)
    return `${kind} ${name} throws Cancelled; if it is a further step of a compensation, pass { cancellable: false }`;
  if (kind === 'request' && keys.length > 0)
    return `request ${name} throws Cancelled, but is not withdrawn, and its task may still act on it`;
  const completed = keys.filter((key) => mailbox?.children.get(key)?.status === 'completed');
  return completed.length === 0
    ? null
    : `call ${name} throws Cancelled, and gives no result of the ${counted(completed.length, 'task')} that had completed; to undo their work, call each by itself`;
}
