/**
 * A message that was published in time beats a timeout. Each source stores the ledger time up to which it has delivered its stream, and a
 * timer fires only once the sources of its task's type have passed its time. The leader holds the timers of suspended tasks
 * (`fleet/source-holds.ts`), and tells each attempt how far its own timers may run.
 */
import type { FleetState, Task } from '../base/state.ts';
import { fullBacklogOf } from '../messages/decide-messages.ts';
import { routeOf } from '../messages/routes.ts';
import { backlogAt, backlogKeyOf } from '../tasks/backlogs.ts';
import type { PassedRecipient, StoredSource } from './sources-model.ts';

/** A source, and the ledger time up to which it has delivered its messages. */
export interface SourceDelivery {
  readonly source: string;
  readonly until: number;
  /** The next message is in the task's backlog, and so needs no more room in the fleet. */
  readonly isDelayed?: true;
}

/** What a source has yet to deliver counts as published no earlier than this. */
export function deliveredUntilOf({ deliveredUntil = 0, since }: StoredSource): number {
  return Math.max(deliveredUntil, since);
}

/** One for each source of the type. It needs no task, so it also serves for those that are not in memory. */
export function deliveriesToType({ sources }: FleetState, type: string): SourceDelivery[] {
  const deliveries: SourceDelivery[] = [];
  for (const source of sources.values())
    if (source.feeds?.some((each) => each.type === type) === true)
      deliveries.push({ source: source.name, until: deliveredUntilOf(source) });
  return deliveries;
}

/** Adds the sources that have passed messages of this task, or whose messages wait for space in its mailbox. */
export function deliveriesToTask(state: FleetState, { spec }: Task): SourceDelivery[] {
  const deliveries = deliveriesToType(state, spec.type);
  for (const source of state.sources.values()) {
    const passed = source.passed && passedRecipientIn(source, backlogKeyOf(state, { id: spec.id }));
    if (passed !== undefined) deliveries.push({ source: source.name, until: passed.deliveredUntil });
  }
  const delayed = deliveries.length === 0 ? undefined : backlogAt(state, { id: spec.id })?.messages;
  for (const { source } of deliveries.slice()) {
    const until = delayed?.find(({ routed }) => routed?.source === source)?.routed?.at;
    if (until !== undefined) deliveries.push({ source, until, isDelayed: true });
  }
  return deliveries;
}

export function passedRecipientIn({ passed }: StoredSource, key: string): PassedRecipient | undefined {
  return passed?.find((each) => each.key === key);
}

/** The time of the earliest message from a source that the task has after this number. */
export function firstRoutedAfter({ durable }: Task, number: number): number {
  let at = Infinity;
  for (let next = number + 1; next <= (durable?.numbered ?? 0); next += 1) {
    const message = durable?.mailbox.get(next);
    if (message?.kind === 'sent' && message.routed !== undefined) at = Math.min(at, message.at);
  }
  return at;
}

/** Whether a message could change what the suspended task does when its time is up. A retry that is due must not wait. */
export function hasRacingTimer({ status, durable }: Task): boolean {
  const wake = durable?.wake ?? null;
  if (status !== 'suspended' || wake === null || durable?.cleanup !== undefined) return false;
  return wake.isHeld === true || (wake.isRetry !== true && wake.messages?.length !== 0);
}

/** Whether a source can deliver nothing more to the task until that reads its mailbox, which may take a timer. */
export function blocksSources(state: FleetState, { spec }: Task): boolean {
  const to = { id: spec.id };
  const { messages = [] } = backlogAt(state, to) ?? {};
  if (messages[0] === undefined || routeOf(state, messages[0], state.at).kind !== 'room') return false;
  return messages.some(({ routed }) => routed !== undefined) || fullBacklogOf(state, [{ to }]) !== null;
}
