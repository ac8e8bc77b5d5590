/** Describes task events in short sentences, for `event-lines.ts`. */
import { departureText } from '../../../domain/divergence/divergence-text.ts';
import { counted } from '../../../lib/counted.ts';
import { truncated } from '../../../lib/cut-text.ts';
import { duration } from '../../../lib/duration.ts';
import { errorText, UNFINISHED_CLEANUP } from '../../../domain/base/error-text.ts';
import type { Asked, EventOf, LedgerEvent, TaskSpec } from '../../../domain/base/events.ts';
import type { Attempt } from '../../../domain/base/state.ts';
import { isLargeValue, type JsonText, type LedgerValue } from '../../../domain/base/stored-value.ts';
import { masked } from '../../../wire/encoding/error-credentials.ts';
import { fromJsonText } from '../../../wire/encoding/json-text.ts';
import type { LineView } from '../../../wire/views/history.ts';
import type { WakeCause } from '../../../domain/workflows/workflows-model.ts';
import { addressText, dropText } from '../../../domain/messages/messages-model.ts';
import { triesOf } from '../../../domain/workflows/workflow-outline.ts';
import { namesAndRest } from '../../../lib/name-list.ts';
import { moveReasons } from '../../../domain/base/daemon.ts';
import { noteOf } from '../../../domain/workflows/stored-waits.ts';

/** A line without its sequence, time and kind. */
export type LineText = Pick<LineView, 'tone' | 'text' | 'detail' | 'about' | 'outcome'>;

/** The task details that a line can use besides the event. */
export interface NamedTask {
  readonly spec: Pick<TaskSpec, 'type' | 'target' | 'options'>;
  readonly attempts: readonly Pick<Attempt, 'attempt' | 'agent' | 'endedAt' | 'end'>[];
}

export type TaskLineEvent = Extract<LedgerEvent, { readonly type: `task.${string}` | `attempt.${string}` }>;

/** Maximum characters of user text in one part of a line. */
const QUOTED_MAX = 120;

/** Collapses whitespace and truncates to `QUOTED_MAX`. */
export function clipped(text: string): string {
  return truncated(truncated(text, 4 * QUOTED_MAX).replaceAll(/\s+/g, ' '), QUOTED_MAX);
}

/** A suffix such as `, requested by grace: a new disk`. Empty if neither requester nor reason is known. */
export function askedText({ by, reason }: Asked): string {
  const who = by === undefined ? '' : `, requested by ${by}`;
  return reason === undefined ? who : `${who}: ${clipped(reason)}`;
}

/** Like `askedText`, as a standalone phrase. */
export function askedDetail(asked: Asked): string | null {
  return askedText(asked).replace(/^[,:] /, '') || null;
}

/** `at` is the event's ledger time. */
export function taskLine(
  event: TaskLineEvent,
  at: number,
  task: NamedTask | undefined,
): Omit<LineText, 'about'> {
  if (event.type === 'task.submitted') return submitted(event, task);
  const what = task === undefined ? `task ${event.id}` : nameOf(task.spec);
  const agent = 'attempt' in event ? agentOf(event.attempt, task) : undefined;
  switch (event.type) {
    case 'task.approved':
      return plain(`${what} was approved`);
    case 'task.due':
      return plain(`${what} is due`);
    case 'task.assigned':
      return plain(`${what} was assigned to ${event.agent}`, attemptWords(event.attempt));
    case 'task.started':
      return plain(
        agent === undefined ? `${what} started` : `${agent} started ${what}`,
        attemptWords(event.attempt),
      );
    case 'task.completed': {
      if (event.successor !== undefined) return plain(`${what} continues as a new task`, event.successor);
      if (event.isDelivered === true) return plain(`${what} ended`, 'its message was delivered again');
      if (event.isIdle === true) return plain(`${what} ended`, 'it was idle for its idleMs');
      const text = agent === undefined ? `${what} completed` : `${agent} completed ${what}`;
      return plain(text, resultWords(event.result));
    }
    case 'task.attemptFailed': {
      const { attempt, error, retryAt } = event;
      if (event.isDeferred === true)
        return plain(`${what} is deferred`, `for ${duration(retryAt - at)}: ${clipped(error.message)}`);
      const detail = `in ${duration(retryAt - at)}; attempt ${attempt} failed: ${clipped(errorText(error))}`;
      return { tone: 'warn', text: `${what} will be retried`, detail };
    }
    case 'task.attemptLost':
      return { tone: 'warn', text: `${what} lost attempt ${event.attempt}`, detail: event.reason };
    case 'task.moving':
      return plain(
        `${what} is moving${event.to === undefined ? '' : ` to ${event.to}`}`,
        moveReasons[event.cause],
      );
    case 'task.stabilized':
      return plain(`${what} is stable`, `attempt ${event.attempt} has reported progress after a minute`);
    case 'task.attemptReturned': {
      if (event.lingers === true)
        return {
          tone: 'warn',
          text: `${what} did not stop in time`,
          detail: 'it may run twice until its handler returns',
        };
      if (event.proposal !== undefined) return plain(`${what} awaits the approval that its type requires`);
      const text =
        agent === undefined ? `${what} was returned to the queue` : `${agent} returned ${what} to the queue`;
      return plain(text, event.reason ?? `attempt ${event.attempt} does not use up a retry`);
    }
    case 'task.defaulted':
      return plain(`${what} got the defaults of its type`);
    case 'task.attemptResumed':
      return plain(
        `${what} resumed`,
        `attempt ${event.attempt} was still running, or its agent held its outcome`,
      );
    case 'task.lowered':
      return plain(`${what} was lowered to version ${event.version}`, askedDetail(event));
    case 'task.callDropped':
      return plain(`call ${event.call} of ${what} was dropped`, askedDetail(event));
    case 'task.tagged':
      return plain(`${what} was tagged`, clipped(event.tags.join(', ')));
    case 'task.saved':
      return savedLine(what, event);
    case 'task.suspended': {
      if (event.divergence !== undefined)
        return plain(`${what} has diverged from its code`, clipped(departureText(event.divergence)));
      const until = event.wake.at === undefined ? null : `for ${duration(Math.max(0, event.wake.at - at))}`;
      const note = noteOf(event);
      return plain(`${what} was suspended`, note === null ? until : clipped(note));
    }
    case 'task.woken':
      return plain(`${what} was woken`, wakeWords[event.cause]);
    case 'task.messaged': {
      const sender = event.from === undefined ? event.by : `task ${event.from}`;
      const parts = [
        event.messageType === null ? [] : clipped(event.messageType),
        sender === undefined ? [] : `from ${sender}`,
      ];
      return plain(`${what} was sent a message`, parts.flat().join(', ') || null);
    }
    case 'task.messageDelayed': {
      const awaited = event.cause === 'holder' ? 'to start' : 'to read its earlier messages';
      return plain(
        `${messageWords(event)} from ${what} is delayed`,
        `it waits for ${clipped(addressText(event.to))} ${awaited}`,
      );
    }
    case 'task.messageDropped':
      return {
        tone: 'warn',
        text: `${messageWords(event)} from ${what} was dropped`,
        detail: clipped(dropText(event)),
      };
    case 'attempt.released':
      return plain(`${event.agent} freed a slot`, `attempt ${event.attempt} of ${what} had already ended`);
    case 'attempt.wrote':
      return plain(
        `${what} wrote output`,
        `attempt ${event.attempt}, up to piece ${event.chunk?.to ?? event.pieces ?? event.kept}`,
      );
    case 'task.failed':
      return { tone: 'bad', text: `${what} failed`, detail: failureWords(event, at, task) };
    case 'task.cancelling':
      return plain(`${what} is being cancelled`, askedDetail(event));
    case 'task.cleanupStarted':
      return plain(`${what} is cleaning up`, event.expiry?.message ?? `it was cancelled${askedText(event)}`);
    case 'task.cleanupHeld':
      return plain(
        `the cleanup of ${what} ${event.cause === null ? 'goes on' : `waits for a ${event.cause}`}`,
      );
    case 'task.descendantsCancelled':
      return plain(`the descendants of ${what} are being cancelled`, askedDetail(event));
    case 'task.dismissed':
      return plain(`${what} was dismissed`, askedDetail(event));
    case 'task.cancelled':
      if (event.error === undefined) return plain(`${what} was cancelled`, askedDetail(event));
      return {
        tone: 'warn',
        text: `${what} ${UNFINISHED_CLEANUP}`,
        detail: clipped(errorText(event.error)),
      };
    case 'task.retried':
      return plain(`${what} was retried`, `${retryWords(event)}${askedText(event)}`);
  }
}

function messageWords({ messageType }: { readonly messageType: string | null }): string {
  return messageType === null ? 'a message' : `message ${clipped(messageType)}`;
}

function retryWords({ from, only, finishes, isWithParent, proposal }: EventOf<'task.retried'>): string {
  if (finishes !== undefined) return 'manually, to finish it';
  if (proposal !== undefined)
    return `${isWithParent === true ? 'with its parent' : 'manually'}, and awaits a new vote`;
  if (isWithParent === true) return 'with its parent';
  if (only !== undefined) return `manually, only step ${only}`;
  return from === undefined ? 'manually' : `manually from step ${from}`;
}

const wakeWords: Readonly<Record<WakeCause, string>> = {
  time: 'its time has come',
  message: 'it has a message',
  child: 'a child or vote has ended',
  offer: 'an agent tries whether its code follows the task',
  cleanup: 'it must clean up',
  retry: 'a step gets an extra try',
  migration: 'it is brought up to date',
  name: 'the previous task of its name has ended',
};

function savedLine(
  what: string,
  { values = [], read = [], started, states, late }: EventOf<'task.saved'>,
): Omit<LineText, 'about'> {
  if (late !== undefined) return plain(`${what} reached ${clipped(late)} after it had suspended`, null);
  if (started !== undefined) return plain(`${what} started ${counted(started.length, 'task')}`);
  const detail = read.length === 0 ? null : `it read ${counted(read.length, 'message')}`;
  if (states !== undefined && states.length > 0)
    return plain(`${what} is in ${clipped(states.join(', '))}`, detail);
  const names = values.length === 0 ? 'its progress' : clipped(namesAndRest(values.map(({ name }) => name)));
  return plain(`${what} saved ${names}`, detail);
}

function plain(text: string, detail: string | null = null): Omit<LineText, 'about'> {
  return { tone: 'plain', text, detail };
}

function submitted(
  { task: spec }: EventOf<'task.submitted'>,
  task: NamedTask | undefined,
): Omit<LineText, 'about'> {
  const parts = [
    ...(task === undefined ? [nameOf(spec)] : []),
    `priority ${spec.priority}`,
    ...(spec.proposal === null ? [] : ['awaiting approval']),
  ];
  return plain(`${task === undefined ? `task ${spec.id}` : nameOf(spec)} was submitted`, parts.join(', '));
}

export function nameOf({ type, target, options }: NamedTask['spec']): string {
  const name = options?.name ?? target ?? '';
  return name === '' ? type : `${type} ${clipped(name)}`;
}

function agentOf(attempt: number, task: NamedTask | undefined): string | undefined {
  return task?.attempts.find((each) => each.attempt === attempt)?.agent;
}

/** The first attempt is not mentioned. */
function attemptWords(attempt: number): string | null {
  return attempt === 1 ? null : `attempt ${attempt}`;
}

/** Null if the handler returned nothing. */
function resultWords(result: LedgerValue): string | null {
  if (isLargeValue(result)) return clipped(`${result.bytes} bytes: ${result.preview}`);
  const value = fromJsonText(masked(result satisfies JsonText));
  return value === null || value === undefined ? null : clipped(JSON.stringify(value));
}

/** The task may have been retried since `at`. */
function failureWords({ error }: EventOf<'task.failed'>, at: number, task: NamedTask | undefined): string {
  const tries = triesOf(task?.attempts.filter(({ endedAt }) => endedAt !== null && endedAt <= at) ?? []);
  const after = tries === 0 ? '' : `after ${counted(tries, 'attempt')}: `;
  return `${after}${clipped(errorText(error))}`;
}
