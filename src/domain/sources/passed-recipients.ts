/**
 * Keeps a failed or diverged recipient from blocking a source. Once it is full, the leader takes its messages out of the source's commits,
 * and remembers where they begin in the stream. When it can run again, the source reads that part of the stream a second time. Until
 * that reading has reached the last passed message, new ones are passed too, so the order holds.
 */
import { counted } from '../../lib/counted.ts';
import type { DecisionContext } from '../base/decision.ts';
import type { EventOf } from '../base/events.ts';
import type { Routing } from '../base/message-fields.ts';
import type { Address } from '../base/request-fields.ts';
import { PASSED_RECIPIENTS_MAX } from '../base/source.ts';
import { currentAttempt, type FleetState } from '../base/state.ts';
import { fullBacklogOf } from '../messages/decide-messages.ts';
import { addressText } from '../messages/messages-model.ts';
import { takesMessages } from '../messages/routes.ts';
import { backlogKeyOf } from '../tasks/backlogs.ts';
import { takeBack } from '../tasks/decide-attempts.ts';
import { taskAt } from '../tasks/recipients.ts';
import { isDiverged } from '../workflows/workflow-state.ts';
import type { PassedMessages, PassedRecipient, SourceCommit, StoredSource } from './sources-model.ts';

interface DatedSend {
  readonly to: Address;
  readonly routed: Required<Routing>;
}

export type PassEvent = EventOf<'source.passed' | 'source.restored'>;

/** The sends that a commit delivers, and what it changes about the passed recipients. */
interface Selection<Send> {
  readonly sends: readonly Send[];
  readonly events: readonly PassEvent[];
}

/** Passes each message whose items all go to one such recipient. `starting` has the sequences of those that also start a task. */
export function withoutPassed<Send extends DatedSend>(
  state: FleetState,
  { name: id, passed = [] }: StoredSource,
  sends: readonly Send[],
  starting: ReadonlySet<number | undefined>,
): Selection<Send> {
  if (passed.length === 0 && fullBacklogOf(state, sends) === null) return { sends, events: [] };
  const recipients = new Map(passed.map((each) => [each.key, each]));
  const kept: Send[] = [];
  for (const [sequence, items] of Map.groupBy(sends, ({ routed }) => routed.sequence)) {
    const { to, routed } = items[0] as Send;
    const key = backlogKeyOf(state, to);
    const isAlone = !starting.has(sequence) && items.every((each) => backlogKeyOf(state, each.to) === key);
    const mayBegin = recipients.size < PASSED_RECIPIENTS_MAX && fullBacklogOf(state, [{ to }]) !== null;
    const before = recipients.get(key) ?? (mayBegin && isStuck(state, to) ? begunAt(key, routed) : undefined);
    const next = isAlone && before !== undefined ? withMessage(before, sequence, items) : null;
    if (next === null) kept.push(...items);
    else recipients.set(key, next);
  }
  const changed = [...recipients.values()].filter((each) => !passed.includes(each));
  return { sends: kept, events: changed.map((recipient) => ({ type: 'source.passed', id, recipient })) };
}

function begunAt(key: string, { sequence, at }: DatedSend['routed']): PassedRecipient {
  const range = { first: sequence, last: sequence, count: 0 };
  return { key, ...range, addresses: [], position: sequence - 1, deliveredUntil: at };
}

/** Null if the message has a new address. The attempt that is reading again knows only those of its assignment. */
function withMessage(
  before: PassedRecipient,
  last: number,
  items: readonly DatedSend[],
): PassedRecipient | null {
  const all = [...before.addresses, ...items.map(({ to }) => to)];
  const addresses = [...new Map(all.map((each) => [addressText(each), each])).values()];
  if (before.isReady === true && addresses.length > before.addresses.length) return null;
  return { ...before, addresses, last, count: before.count + 1 };
}

/** The recipients that a second reading continues without a gap. */
export function rereadRecipients(
  { passed = [] }: StoredSource,
  { keys, after }: NonNullable<SourceCommit['reread']>,
): PassedRecipient[] {
  return passed.filter((each) => each.isReady === true && keys.includes(each.key) && after <= each.position);
}

/** Selects from a second reading what each recipient lacks. `dated` gives the sends their times, which are not before `earliest`. */
export function rereadSends<Send extends { readonly to: Address }>(
  source: StoredSource,
  reread: NonNullable<SourceCommit['reread']>,
  sends: readonly Send[],
  dated: (sends: readonly Send[], earliest: number) => readonly (Send & DatedSend)[],
): Selection<Send & DatedSend> {
  const [kept, events]: [(Send & DatedSend)[], PassEvent[]] = [[], []];
  for (const before of rereadRecipients(source, reread)) {
    if (reread.position <= before.position) continue;
    const addresses = new Set(before.addresses.map(addressText));
    const addressed = sends.filter(({ to }) => addresses.has(addressText(to)));
    const own = dated(addressed, before.deliveredUntil).filter(
      ({ routed: { sequence } }) => sequence > before.position && sequence <= before.last,
    );
    const count = Math.max(0, before.count - new Set(own.map(({ routed }) => routed.sequence)).size);
    const deliveredUntil = own.at(-1)?.routed.at ?? before.deliveredUntil;
    const recipient = { ...before, count, position: reread.position, deliveredUntil };
    kept.push(...own);
    events.push(
      reread.position < before.last
        ? { type: 'source.passed', id: source.name, recipient }
        : { type: 'source.restored', id: source.name, key: before.key, lost: count },
    );
  }
  return { sends: kept, events };
}

/** After a seek, the source comes to the messages after its new position anyway. It is unknown how many passed ones are before that. */
export function passedAfterSeek({ name: id, passed = [] }: StoredSource, position: number): PassEvent[] {
  return passed
    .filter(({ last }) => last > position)
    .map((each) =>
      each.position < position
        ? { type: 'source.passed', id, recipient: { ...each, last: position, count: 0 } }
        : { type: 'source.restored', id, key: each.key, lost: 0 },
    );
}

/** Call before placement. An attempt learns from its assignment which recipients are ready, so a further one ends it. */
export function reviewPassed(
  context: DecisionContext,
  { name: id, task: taskId, passed = [] }: StoredSource,
): void {
  const { state } = context;
  let hasMoreToRead = false;
  for (const { isReady = false, ...recipient } of passed) {
    if (isReady !== isStuck(state, recipient.addresses[0] as Address)) continue;
    context.emit({
      type: 'source.passed',
      id,
      recipient: isReady ? recipient : { ...recipient, isReady: true },
    });
    hasMoreToRead ||= !isReady;
  }
  const task = hasMoreToRead ? state.tasks.peek(taskId) : undefined;
  if (task !== undefined && currentAttempt(task)?.end === null) takeBack(context, task);
}

export function lossText(source: string, { count, first, last }: PassedMessages): string {
  return `${counted(count, 'message')} that source \`${source}\` had passed in the sequences ${first} to ${last}: the stream has dropped them, or \`route\` has changed`;
}

function isStuck(state: FleetState, to: Address): boolean {
  const task = taskAt(state, { to });
  return task !== undefined && takesMessages(state, task) && (task.status === 'failed' || isDiverged(task));
}
