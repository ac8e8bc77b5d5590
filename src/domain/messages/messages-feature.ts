/** How delayed messages are applied, when a backlog moves, and the checks that messages are neither lost nor reordered. */
import { present } from '../../lib/assert.ts';
import { getOrMake } from '../../lib/get-or-make.ts';
import { sumOf } from '../../lib/sum.ts';
import { taskAt } from '../tasks/decide-send.ts';
import type { Feature, InvariantCheck, TimerSource } from '../base/feature.ts';
import type { Entry, EventOf } from '../base/events.ts';
import { isEnded, type FleetState } from '../base/state.ts';
import { largeValuesNeededBy } from '../base/stored-value.ts';
import { releaseFirst } from './decide-messages.ts';
import { addressText, delayedBytes, type Backlog, type DelayedMessage } from './messages-model.ts';
import { backlogKeyOf, routeOf, takesMessages } from './routes.ts';
import { holdValue, releaseValue } from '../values/apply-values.ts';
import { valuesOfMessage } from '../values/decide-values.ts';
import { backlogHolder } from '../values/holders.ts';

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
    if (first === undefined) return null;
    const route = routeOf(state, first, state.at);
    if (route.kind === 'holder') return route.until;
    if (route.kind !== 'room') return state.at;
    return isEnded(route.task) ? state.at + FAILED_RECHECK_MS : null;
  },
  fire: releaseFirst,
  retryMs: FAILED_RECHECK_MS,
};

export const messagesFeature: Feature<'messages'> = {
  apply: {
    'task.messageDelayed': (state, { type: _, cause: _cause, ...content }) => {
      const key = backlogKeyOf(state, content.to);
      const backlog = getOrMake(state.backlogs, key, (): Backlog => ({ key, messages: [], bytes: 0 }));
      const message = { ...content, at: state.at };
      backlog.messages.push(message);
      for (const value of valuesOfMessage(message)) holdValue(state, value, backlogHolder(key));
      grow(state, backlog, delayedBytes(message));
    },
    'message.released': (state, { backlog: key, recipient }) => {
      const backlog = present(state.backlogs.get(key), 'backlog ', key);
      const message = present(backlog.messages.shift(), 'message in backlog ', key);
      grow(state, backlog, -delayedBytes(message));
      handOver(state, backlog, message, recipient);
      if (backlog.messages.length === 0) state.backlogs.delete(key);
    },
    'task.messageDropped': () => undefined,
  },
  timers: [release],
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
      const first = state.backlogs.get(event.backlog)?.messages[0];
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
    messages.every(({ at }, i) => at <= (messages[i + 1]?.at ?? state.at)),
    `${what}: is out of order`,
  );
}

function overtaking(state: FleetState, event: EventOf<'task.messaged'>, { events }: Entry): string | null {
  const { id, from } = event;
  const backlog = state.backlogs.size === 0 ? undefined : state.backlogs.get(backlogKeyOf(state, { id }));
  if (backlog === undefined || events[events.indexOf(event) - 1]?.type === 'message.released') return null;
  const isAhead = backlog.messages.some((message) => message.id === from);
  return isAhead ? `a message to task ${id} overtakes a delayed one of the same sender` : null;
}
