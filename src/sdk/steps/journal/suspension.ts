/** Suspends a task whose branches all wait, and says what wakes it. */
import { given } from '../../../domain/base/fields.ts';
import { WAKE_TYPES_MAX } from '../../../domain/base/workflow-bounds.ts';
import { listOf, WAIT_LIST_BYTES_MAX } from '../../../domain/workflows/waits.ts';
import { noteInPlaceOf } from '../../../migrations/wait-notes.ts';
import type { Changes, Wake } from '../../../wire/messages/workflows.ts';
import type { PendingWait } from './operation.ts';
import type { Parking } from './parking.ts';
import type { JournalParts, ScopeSequencer } from './sequencer.ts';
import { watchTimeouts } from './wait-signals.ts';
import { formatFor } from '../../../domain/base/format-table.ts';

export function suspend(
  parts: JournalParts,
  handler: ScopeSequencer,
  waits: readonly PendingWait[],
  parking: Parking | null,
): void {
  const { attempt, outbox, late } = parts;
  const { mailbox, operations, heldAt } = handler.openWaits();
  const taken = outbox.take();
  const findings = handler.replay?.suspending(operations) ?? [];
  const changes = {
    ...taken,
    ...(findings.length > 0 && { values: [...(taken.values ?? []), ...findings] }),
    ...given({
      shown: mailbox.shown,
      isCancelSeen: attempt.cancellation === null ? undefined : true,
    } as const),
    ...describedWaits(parts, waits),
  };
  for (const { name, behaviour } of operations)
    if (behaviour.signal !== undefined) watchTimeouts(behaviour.signal, () => late.timedOut(name));
  handler.replay?.stopped(false);
  late.suspending();
  const plain = wakeOf(waits, mailbox.open);
  const wake: Wake = heldAt !== undefined && heldAt === plain.at ? { ...plain, isHeld: true } : plain;
  const isRetry = waits.some(({ mayEndEarly }) => mayEndEarly === true);
  void attempt.suspend(changes, isRetry ? { ...wake, isRetry } : wake, parking?.park());
}

/** A journal entry tells that a wait is open. It does not tell the types of a `receive`, by which a message finds a cleanup. */
function describedWaits({ attempt }: JournalParts, waits: readonly PendingWait[]): Changes {
  const isNeeded = (index: number): boolean => {
    const { types, beginning } = waits[index] as PendingWait;
    return types !== undefined && (beginning === undefined || attempt.cancellation !== null);
  };
  const all = waits.map(({ listed }) => listed);
  if (attempt.format < formatFor.openWaits) return { note: noteInPlaceOf({ waits: all }) };
  return listOf(all, isNeeded, Math.min(WAIT_LIST_BYTES_MAX, attempt.changesBytesMax)) as Changes;
}

/** `open` has the keys of the task's open children and votes. */
function wakeOf(waits: readonly PendingWait[], open: ReadonlySet<string>): Wake {
  const at = earliestOf(waits);
  const types = new Set(waits.flatMap((wait) => (wait.types === 'any' ? [] : (wait.types ?? []))));
  const takesAny = types.size > WAKE_TYPES_MAX || waits.some((wait) => wait.types === 'any');
  const owners = waits.filter(({ keys }) => keys !== undefined);
  // Children of another wait, or of a step that a deployment removed, must not hold one up.
  const ownsAll =
    owners.length === 1 &&
    open.size > 0 &&
    owners[0]?.keys?.().filter((key) => open.has(key)).length === open.size;
  const children = owners.length === 0 ? 'none' : ownsAll ? 'all' : 'any';
  return { ...(at === Infinity ? {} : { at }), messages: takesAny ? 'any' : [...types], children };
}

function earliestOf(waits: readonly PendingWait[]): number {
  return waits.reduce((at, { until = Infinity }) => Math.min(at, until), Infinity);
}
