/** How delayed messages are applied, when a backlog moves, and the checks that messages are neither lost nor reordered. */
import { present } from '../../lib/assert.ts';
import { getOrMake } from '../../lib/get-or-make.ts';
import { sumOf } from '../../lib/sum.ts';
import { taskAt } from '../tasks/recipients.ts';
import type { Feature, InvariantCheck, TimerSource } from '../base/feature.ts';
import type { Entry, EventOf } from '../base/events.ts';
import type { TaskId } from '../base/ids.ts';
import { isEnded, type FleetState, type Task } from '../base/state.ts';
import { largeValuesNeededBy } from '../base/stored-value.ts';
import { releaseNext } from './decide-messages.ts';
import { addressText, delayedBytes, type Backlog, type DelayedMessage } from './messages-model.ts';
import { backlogAt, backlogKeyOf } from '../tasks/backlogs.ts';
import { isUnread, nextIn, routeOf, takesMessages } from './routes.ts';
import { holdValue, releaseValue } from '../values/apply-values.ts';
import { valuesOfMessage } from '../values/decide-values.ts';
import { backlogHolder } from '../values/holders.ts';
import { given } from '../base/fields.ts';
import { introducedIn } from '../../migrations/old-formats.ts';
import { restartIdleTime } from '../tasks/idle-actors.ts';
import { remindersKeyOf } from '../tasks/reminders.ts';

/** The drop of a failed task does not tell its name, so its backlog is looked at this often. */
const FAILED_RECHECK_MS = 60_000;

const release: TimerSource = {
  name: 'backlog',
  ids: ({ backlogs }) => backlogs.keys(),
  changedBy: { 'message.released': ({ backlog }) => backlog },
  changedByTask: (state, id, event) => {
    if (state.backlogs.size === 0) return null;
    return backlogKeyOf(state, event.type === 'task.messageDelayed' ? event.to : { id });
  },
  dueAt: (state, key) => {
    const first = state.backlogs.get(key)?.messages[0];
    if (first === undefined || first.dueAt !== undefined) return null;
    const route = routeOf(state, first, state.at);
    if (route.kind === 'holder') return route.until;
    if (route.kind !== 'room') return state.at;
    return isEnded(route.task) ? state.at + FAILED_RECHECK_MS : null;
  },
  fire: releaseNext,
  retryMs: FAILED_RECHECK_MS,
};

/** A due reminder that finds the mailbox full, or its own last message unread, has no timer until an event of its task changes that. */
export const reminderTimers: TimerSource = {
  name: 'reminder',
  ids: ({ backlogs }) => backlogs.keys(),
  changedBy: {
    'reminder.set': ({ backlog }) => backlog,
    'reminder.cancelled': ({ backlog }) => backlog,
    'message.released': ({ backlog }) => backlog,
  },
  changedByTask: (state, id) => (state.backlogs.size === 0 ? null : remindersKeyOf(state, id)),
  dueAt: (state, key) => {
    const next = nextIn(state, key);
    if (next?.dueAt === undefined) return null;
    return next.dueAt <= state.at && routeOf(state, next, state.at).kind === 'room' ? null : next.dueAt;
  },
  fire: releaseNext,
};

export const messagesFeature: Feature<'messages'> = {
  apply: {
    'task.messageDelayed': (state, { type: _, cause: _cause, ...content }) =>
      add(state, backlogKeyOf(state, content.to), { ...content, at: state.at }),
    'message.released': (state, { backlog: key, recipient, unread }) => {
      const message = present(nextIn(state, key), 'message in backlog ', key);
      if (unread !== undefined) add(state, key, { ...message, dueAt: nextTimeOf(message, state.at), unread });
      remove(state, key, message, recipient);
    },
    'reminder.set': (state, { type: _, backlog: key, from, by: _by, ...content }) => {
      const setBy = from !== content.id && state.format >= introducedIn.callTraces ? from : undefined;
      const replaced = reminderIn(state, key, content.reminder);
      const unread = content.everyMs === undefined ? undefined : replaced?.unread;
      // The new one comes first, since both may have the same large value.
      add(state, key, { ...content, to: { id: content.id }, at: state.at, ...given({ unread, setBy }) });
      if (replaced !== undefined) remove(state, key, replaced);
      restartIdleTime(state, content.id);
    },
    'reminder.cancelled': (state, { backlog: key, id, reminder }) => {
      remove(state, key, reminderIn(state, key, reminder));
      restartIdleTime(state, id);
    },
    'task.messageDropped': () => undefined,
  },
  timers: [release, reminderTimers],
  checkState: (state, check) => {
    for (const backlog of state.backlogs.values()) checkBacklog(state, backlog, check);
  },
  checkChanges: (state, check, { events }) => {
    if (events.some(({ type }) => type === 'task.messageDelayed' || type === 'message.released'))
      messagesFeature.checkState(state, check);
  },
  checkHistory: {
    'task.messaged': overtaking,
    'message.released': (state, event, { events }) => {
      const first = nextIn(state, event.backlog);
      if ((first?.dueAt ?? 0) > state.at) return `one of ${event.backlog} is delivered early`;
      const next = events[events.indexOf(event) + 1];
      const sender =
        next?.type === 'task.messaged' ? next.from : next?.type === 'task.messageDropped' ? next.id : null;
      return sender === first?.id ? null : `a message for ${event.backlog} is neither stored nor dropped`;
    },
    'task.messageDropped': (state, { to, cause }) => {
      const task = taskAt(state, { to });
      const isWanted = task !== undefined && takesMessages(state, task) && (cause === 'unheld' || 'id' in to);
      return isWanted ? `a message is dropped that ${addressText(to)} could take` : null;
    },
  },
};

/** Call when the task has completed or was cancelled, and before it is dropped. A successor takes over the reminders. */
export function forgetReminders(state: FleetState, { spec, durable }: Task): void {
  if (state.backlogs.size === 0 || durable?.successor !== undefined) return;
  const key = remindersKeyOf(state, spec.id);
  for (const message of state.backlogs.get(key)?.messages.slice() ?? []) remove(state, key, message);
}

/** Call when the task may have read or dropped messages. The times that passed while the message of a reminder was unread are skipped. */
export function resumeReminders(state: FleetState, id: TaskId): void {
  if (state.backlogs.size === 0) return;
  const key = remindersKeyOf(state, id);
  const read = state.backlogs
    .get(key)
    ?.messages.filter((each) => each.unread !== undefined && !isUnread(state, each));
  for (const reminder of read ?? []) {
    const { unread: _, ...resumed } = reminder;
    add(state, key, { ...resumed, dueAt: nextTimeOf(reminder, state.at) });
    remove(state, key, reminder);
  }
}

/** The first time of a repeating reminder after `now`. It counts from the times before it, so late calls do not make it drift. */
function nextTimeOf({ dueAt = 0, everyMs = 1 }: DelayedMessage, now: number): number {
  return dueAt > now ? dueAt : dueAt + everyMs * (Math.floor((now - dueAt) / everyMs) + 1);
}

/** After a rollback, a reminder must not ask for the version that has set it. */
export function lowerReminders(state: FleetState, id: TaskId, version: number): void {
  const backlog = state.backlogs.get(remindersKeyOf(state, id));
  if (backlog === undefined) return;
  for (const [index, message] of backlog.messages.entries()) {
    if ((message.minVersion ?? 0) <= version) continue;
    const lowered = { ...message, minVersion: version };
    backlog.messages[index] = lowered;
    grow(state, backlog, delayedBytes(lowered) - delayedBytes(message));
  }
}

function reminderIn({ backlogs }: FleetState, key: string, name?: string): DelayedMessage | undefined {
  return name === undefined
    ? undefined
    : backlogs.get(key)?.messages.find(({ reminder }) => reminder === name);
}

/** The time by which a backlog is ordered. */
function turnOf({ at, dueAt }: DelayedMessage): number {
  return dueAt ?? at;
}

function add(state: FleetState, key: string, message: DelayedMessage): void {
  const backlog = getOrMake(state.backlogs, key, (): Backlog => ({ key, messages: [], bytes: 0 }));
  const previous = backlog.messages.findLastIndex((each) => turnOf(each) <= turnOf(message));
  backlog.messages.splice(previous + 1, 0, message);
  for (const value of valuesOfMessage(message)) holdValue(state, value, backlogHolder(key));
  grow(state, backlog, delayedBytes(message));
}

function remove(state: FleetState, key: string, found: DelayedMessage | undefined, recipient?: string): void {
  const backlog = present(state.backlogs.get(key), 'backlog ', key);
  const message = present(found, 'message in backlog ', key);
  backlog.messages.splice(backlog.messages.indexOf(message), 1);
  grow(state, backlog, -delayedBytes(message));
  handOver(state, backlog, message, recipient);
  if (backlog.messages.length === 0) state.backlogs.delete(key);
}

/** The large values of a message that has left its backlog go to its recipient, which the next event gives the message. */
function handOver(state: FleetState, backlog: Backlog, message: DelayedMessage, recipient?: string): void {
  const large = largeValuesNeededBy(valuesOfMessage(message));
  if (large.length === 0) return;
  const delivered = message.once === true ? [message.data] : large;
  if (recipient !== undefined) for (const value of delivered) holdValue(state, value, recipient);
  const left = new Set(
    largeValuesNeededBy(backlog.messages.flatMap(valuesOfMessage)).map(({ hash }) => hash),
  );
  for (const value of large)
    if (!left.has(value.hash)) releaseValue(state, value, backlogHolder(backlog.key));
}

function grow(state: FleetState, backlog: Backlog, bytes: number): void {
  backlog.bytes += bytes;
  state.bytes.kept += bytes;
}

function checkBacklog(state: FleetState, { key, messages, bytes }: Backlog, check: InvariantCheck): void {
  const what = `backlog ${key}`;
  const total = sumOf(messages, delayedBytes);
  check(messages.length > 0, `${what}: is empty`);
  check(total === bytes, `${what}: has ${total} bytes, but records ${bytes}`);
  check(
    messages.every((each, i) => each.at <= state.at && turnOf(each) <= turnOf(messages[i + 1] ?? each)),
    `${what}: is out of order`,
  );
  if (messages[0]?.dueAt === undefined) return;
  const task = taskAt(state, messages[0]);
  check(task !== undefined && (!isEnded(task) || task.status === 'failed'), `${what}: has outlived its task`);
  check(
    messages.every((each) => each.unread === undefined || isUnread(state, each)),
    `${what}: a reminder waits for a message that has been read`,
  );
}

function overtaking(state: FleetState, event: EventOf<'task.messaged'>, { events }: Entry): string | null {
  const { id, from } = event;
  const backlog = backlogAt(state, { id });
  if (backlog === undefined || events[events.indexOf(event) - 1]?.type === 'message.released') return null;
  const isAhead = backlog.messages.some((message) => message.id === from);
  return isAhead ? `a message to task ${id} overtakes a delayed one of the same sender` : null;
}
