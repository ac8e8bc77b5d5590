/** The events and state of messages that are not in a mailbox yet: those from tasks that did not fit, and reminders. */
import { defineModel } from '../base/feature-model.ts';
import { column, rowOf } from '../base/rows.ts';
import { recordMap } from '../base/state-parts.ts';
import type { Start } from '../workflows/workflows-model.ts';
import type { TaskId } from '../base/ids.ts';
import type { Address } from '../base/request-fields.ts';
import { valueBytes } from '../base/value-bytes.ts';
import type { LedgerValue } from '../base/stored-value.ts';
import type { Attachments } from '../base/message-fields.ts';

/** `ended`: the recipient has ended, and cannot be retried. `unheld`: no task held the name in time. */
export type DropCause = (typeof dropCauses)[number];
export const dropCauses = ['ended', 'unheld'] as const;

/** What a message waits for: a holder of the name, or capacity in the mailbox. */
export type DelayCause = 'holder' | 'room';

interface Envelope {
  /** The sender, which may no longer be kept. A reminder counts as sent by its recipient. */
  readonly id: TaskId;
  readonly to: Address;
  readonly messageType: string | null;
}

interface Content<Value = LedgerValue> extends Envelope, Attachments {
  readonly data: Value;
  readonly start?: Start<Value>;
  readonly once?: true;
  /** The version that the recipient needs for it, if that is above 1. */
  readonly minVersion?: number;
  /** Only of a reminder: the ledger time before which it is not delivered. */
  readonly dueAt?: number;
  /** Only of a named reminder: it repeats at this interval. */
  readonly everyMs?: number;
  /** Never of a reminder, whose seed follows from its times: see `CallSeed`. */
  readonly keySeed?: string;
}

/** A decision also routes a message in this shape, before its values are stored. */
export interface DelayedMessage<Value = LedgerValue> extends Content<Value> {
  /** Ledger time at which it was sent. */
  readonly at: number;
  /** Only of a reminder that repeats: the number of its message, while that is unread. */
  readonly unread?: number;
  /** Only of a reminder: the other task that has set it. */
  readonly setBy?: TaskId;
}

export interface DroppedMessage extends Envelope {
  readonly cause: DropCause;
}

export interface MessagesEvents {
  /** The message joins the backlog of its recipient. */
  'task.messageDelayed': Content & { readonly cause: DelayCause };
  /** The message that `nextIn` finds leaves its backlog. The next event stores or drops it. */
  'message.released': {
    readonly backlog: string;
    /** The task that takes over its large values, if it has any and is stored. */
    readonly recipient?: TaskId;
    /** Only of a reminder that repeats, and therefore stays: the number that its message gets. */
    readonly unread?: number;
  };
  /** The message joins the reminders of task `id`, in the place of one with the same name. `from` or `by` has set it. */
  'reminder.set': Omit<Content, 'to' | 'start' | 'once'> & {
    readonly backlog: string;
    readonly dueAt: number;
    readonly from?: TaskId;
    readonly by?: string;
  };
  'reminder.cancelled': { readonly backlog: string; readonly id: TaskId; readonly reminder: string };
  /** Changes nothing. */
  'task.messageDropped': DroppedMessage;
}

/** The delayed messages of one recipient, oldest first; or its reminders, in the order in which they are due. It is never empty. */
export interface Backlog {
  /** See `backlogKeyOf` and `remindersKeyOf`. */
  readonly key: string;
  readonly messages: DelayedMessage[];
  /** The sum of `delayedBytes`. */
  bytes: number;
}

export interface MessagesState {
  readonly backlogs: Map<string, Backlog>;
}

export function isOfReminders({ messages }: Backlog): boolean {
  return messages[0]?.dueAt !== undefined;
}

export function delayedBytes(message: DelayedMessage): number {
  return valueBytes(message);
}

function reminderEvent(verb: string) {
  return {
    about: 'reminder',
    kind: null,
    describe: ({ id }: { readonly id: TaskId }) =>
      ({ tone: 'plain', text: `a reminder of task ${id} was ${verb}`, detail: null }) as const,
  } as const;
}

export const messagesModel = defineModel<MessagesEvents, MessagesState>()({
  events: {
    'task.messageDelayed': { about: 'task', kind: 'task.messageDelayed' },
    'message.released': { about: 'message', kind: null },
    'reminder.set': reminderEvent('set'),
    'reminder.cancelled': reminderEvent('cancelled'),
    'task.messageDropped': { about: 'task', kind: 'task.messageDropped' },
  },
  state: {
    backlogs: recordMap({
      keyOf: ({ key }) => key,
      row: rowOf<Backlog>('a backlog of messages', {
        key: column.text(),
        messages: {
          write: (messages) => [...messages],
          read: (fields) => fields.list((message) => message as DelayedMessage),
        },
        bytes: column.count,
      }),
      copy: (backlog) => ({ ...backlog, messages: [...backlog.messages] }),
    }),
  },
});

/** Such as `task t-1` or `order order-17`. */
export function addressText(to: Address): string {
  return 'id' in to ? `task ${to.id}` : `${to.type} ${to.name}`;
}

export function dropText({ to, cause }: DroppedMessage): string {
  return cause === 'ended' ? `${addressText(to)} has ended` : `${addressText(to)} was not started in time`;
}
