/** Schemas of clients' requests about tasks that wait: sending a message, and reading what a task keeps. */
import { undoStates } from '../../domain/workflows/undo-states.ts';
import { failureClasses } from '../../domain/base/failure-class.ts';
import { NAME_LENGTH_MAX, SENDS_MAX } from '../../domain/base/workflow-bounds.ts';
import { journalMarks } from '../../domain/workflows/workflows-model.ts';
import { proposalStatuses, taskStatuses } from '../../domain/base/statuses.ts';
import {
  carriedFields,
  Label,
  StartSchema,
  uploadFields,
  versionFields,
  WakeSchema,
  reminderFields,
} from './workflows.ts';
import { Id, key, page, preview, TypeName, Ticket } from './fields.ts';
import { Type, type Static } from '../validation/schema.ts';
import {
  causeFields,
  Closed,
  Count,
  Described,
  described,
  ErrorViewSchema,
  Flag,
  Nullable,
  PreviewSchema,
  Text,
  Texts,
  Time,
  words,
  type Shown,
} from '../views/views.ts';
import type { Attachments } from '../../domain/base/message-fields.ts';

/** Either `id`, or `type` and `name`. `wrongAddress` checks the combination. */
const address = { id: Type.Optional(Id), type: Type.Optional(TypeName), name: Type.Optional(Label) };

const messageFields = {
  ...address,
  message: Type.Unknown(described('any value; a task can wait for a message by its field `type`')),
  orStart: Type.Optional(StartSchema),
  once: Type.Optional(
    Type.Boolean(
      described('starts no second task: a name whose task has ended and is still kept gives ALREADY_ENDED'),
    ),
  ),
  ...versionFields,
  ...carriedFields,
};

/** The sender will wait for the snapshot. The reply does not have it, since a user who may send need not be allowed to read. */
const isFollowed = Type.Optional(Type.Literal(true));

/** Makes the message a request. */
const ticket = Type.Optional(Ticket);
/** The tickets of earlier requests whose answers the sender has, so that the fleet need not keep them. */
const delivered = Type.Optional(Type.Array(Ticket, { maxItems: SENDS_MAX }));

const idempotencyKey = Type.Optional(
  Type.String({
    minLength: 1,
    maxLength: NAME_LENGTH_MAX,
    description:
      'a message to the same address with the same key is stored once, until the key window (1 h) after its recipient has ended',
  }),
);

/** The attachments of a message that none of the shared groups of fields has. `marks` arrive as `eventMarks` or `values`. */
const attachmentFields = {
  /** The JSON text of an object, which the method of an actor gets as `caller`. */
  as: Type.Optional(Type.String()),
} satisfies Record<
  Exclude<
    keyof Attachments,
    'marks' | 'routed' | 'submitter' | keyof typeof messageFields | keyof typeof reminderFields
  >,
  unknown
>;

/** Several messages, stored in their order, all or none. */
export const SendManySchema = Closed({
  messages: Type.Array(
    Closed({
      ...messageFields,
      ...uploadFields,
      ...reminderFields,
      idempotencyKey,
      isFollowed,
      ticket,
      ...attachmentFields,
    }),
    {
      minItems: 1,
      maxItems: SENDS_MAX,
    },
  ),
  key,
  delivered,
});

export const SendSchema = Closed({
  ...messageFields,
  ...reminderFields,
  key,
  idempotencyKey,
  isFollowed,
});
export type SendMessage = Static<typeof SendSchema>;

/** A message as the leader gets it, which may name uploads. */
export const SendOneSchema = Closed({
  ...SendSchema.properties,
  ...uploadFields,
  ticket,
  ...attachmentFields,
  delivered,
  /** Makes the message a request, and holds the reply for up to this long, until it can include the answer. */
  answerWaitMs: Type.Optional(Type.Integer({ minimum: 0, maximum: 60_000 })),
});

export const CancelReminderSchema = Closed({ ...address, cancelReminder: Label, key });

/** Marks an object in a machine's data as the address of a task. Its value names the task. */
export const ADDRESS_KEY = 'conclave$$to';

/** Is true in the stored error of a rejection whose name, code and message are meant for any caller, also one that may not read. */
export const PUBLIC_KEY = '$public';

/** Is true in the stored error of a rejection that is no answer: the default tries of the callee's work have run out. */
export const EXHAUSTED_KEY = '$exhausted';

export const ReceiptSchema = Closed({
  id: Text('the task that got the message'),
  number: Count('number of the message within that task, from 1; 0 for a reminder'),
  isStarted: Flag('the message started the task'),
});
export type ReceiptView = Shown<typeof ReceiptSchema>;

export const WorkflowSchema = Closed({
  ...address,
  /** Lists only the journal entry or checkpoint of this name, and no messages or children. */
  value: Type.Optional(Label),
  /** Lists only the unread message of this number, and no values or children. */
  message: Type.Optional(Type.Integer({ minimum: 1 })),
  /** False leaves out the saved values. */
  saved: Type.Optional(Type.Boolean()),
  /** Adds `details` to each child. */
  details: Type.Optional(Type.Boolean()),
  preview,
  limit: page.limit,
  cursor: page.cursor,
});
export type WorkflowQuery = Static<typeof WorkflowSchema>;

/** Whether the query asks for one saved value or message, whole. A list has only the preview of a large one. */
export function asksForOneValue(query: Pick<WorkflowQuery, 'value' | 'message' | 'preview'>): boolean {
  return (query.value ?? query.message) !== undefined && query.preview === undefined;
}

const SavedViewSchema = Closed({
  name: Text('name of the value or step'),
  kind: Nullable(
    Type.String(),
    'what saved it: a kind of step, `try` for a step that has not ended, `failure`, `part` or `machine`; null for `save`',
  ),
  at: Time('when it was saved'),
  tookMs: Nullable(Type.Number(), 'how long it took to compute; null if unknown'),
  recipient: Type.Optional(
    Described('only of a request, with `details`: the task that it went to, if that is still known', {
      id: Text('its id'),
      type: Nullable(Type.String(), 'its type; null if it is no longer kept'),
      name: Nullable(Type.String(), 'its name; null if it has none, or is no longer kept'),
    }),
  ),
  startedAt: Type.Optional(
    Time('when the step or wait began; absent, like the next fields, if the ledger has not recorded it'),
  ),
  endedAt: Type.Optional(Nullable(Type.Number(), 'when it ended; null while it is open')),
  tries: Type.Optional(Count('tries of a step that have ended')),
  errors: Type.Optional(
    Type.Array(
      Closed({
        at: Time('when the try failed'),
        ...causeFields,
        message: Text('the beginning of its error'),
        causes: Type.Optional(
          Type.Array(Closed(causeFields), described('the innermost causes, nearest first')),
        ),
        class: Type.Optional(
          words([...failureClasses], 'what the error says about its request; default other'),
        ),
        number: Type.Optional(Count('number of the try')),
        startedAt: Type.Optional(Time('when it began')),
      }),
      described('up to ten of the latest tries that failed and were followed by another, oldest first'),
    ),
  ),
  step: Type.Optional(Text('the step that failed, or that this one ran in')),
  mark: Type.Optional(words(journalMarks, 'why it has no result')),
  undo: Type.Optional(
    words(
      undoStates,
      'what has become of its undo; `commits` if it is a point of no return that has succeeded',
    ),
  ),
  value: Type.Unknown(described('the value; null if there is a preview')),
  preview: Type.Optional(PreviewSchema),
});
export type SavedView = Shown<typeof SavedViewSchema>;

const MessageViewSchema = Closed({
  number: Count('number of the message within its task, from 1'),
  at: Time('when it was stored'),
  kind: words(
    ['sent', 'child', 'vote'],
    'sent by a client or a task, the end of a child, or the decision of a vote',
  ),
  type: Nullable(Type.String(), 'the field `type` of a message that was sent; otherwise null'),
  key: Nullable(Type.String(), 'key of the child or vote; null for a message that was sent'),
  value: Type.Unknown(described("the message, or the child's result; null if there is none, or a preview")),
  preview: Type.Optional(PreviewSchema),
  error: Type.Optional(ErrorViewSchema),
});
export type MessageView = Shown<typeof MessageViewSchema>;

const ChildViewSchema = Closed({
  key: Text("the parent's name for it"),
  kind: words(['child', 'vote'], 'a task or a proposal'),
  id: Text('id of the task or proposal'),
  type: Text('its type'),
  status: words(
    [...taskStatuses, ...proposalStatuses],
    'its status now or, if it is no longer kept, at its end',
  ),
  details: Type.Optional(
    Described('only on request, and while it is kept', {
      name: Nullable(Type.String(), 'name of the task, or description of the vote'),
      startedAt: Time('when it was submitted or opened'),
      ranAt: Nullable(Type.Number(), 'when its latest attempt began; null for a vote'),
      endedAt: Nullable(Type.Number(), 'when it ended'),
      isWorkflow: Flag('it has steps or children of its own'),
      note: Nullable(Type.String(), 'where it stands, or the beginning of its error'),
      awaited: Texts('the first 10 people and voters whose ballots a vote waits for'),
      deadlineAt: Nullable(Type.Number(), 'deadline of a vote'),
    }),
  ),
});
export type ChildView = Shown<typeof ChildViewSchema>;

const ReminderViewSchema = Closed({
  name: Nullable(Type.String(), 'name of the reminder'),
  dueAt: Time('when the task gets its message'),
  everyMs: Type.Optional(Time('its interval, if it repeats')),
  type: Nullable(Type.String(), 'the field `type` of the message'),
  value: Type.Unknown(described('the message; null if there is a preview')),
  preview: Type.Optional(PreviewSchema),
});

export const WorkflowViewSchema = Described(
  'what a task has saved, been sent and started; a page continues the three lists in turn',
  {
    id: Text('id of the task'),
    type: Text('task type'),
    name: Nullable(Type.String(), 'name of the task'),
    parent: Nullable(Type.String(), 'id of its parent task'),
    status: words(taskStatuses, 'task status'),
    note: Nullable(Type.String(), 'a sentence that describes its progress'),
    wake: Nullable(WakeSchema, 'what wakes it; null unless it has suspended itself'),
    states: Texts('active leaf states of its statechart, as dotted paths'),
    totals: Described('lengths of the whole lists', {
      saved: Count('saved values'),
      messages: Count('unread messages'),
      children: Count('listed children and votes'),
    }),
    saved: Type.Array(SavedViewSchema, described('saved values, in the order of their first save')),
    messages: Type.Array(MessageViewSchema, described('unread messages, oldest first')),
    children: Type.Array(
      ChildViewSchema,
      described(
        'its latest 100 finished children and votes, followed by those whose outcome it has not read yet',
      ),
    ),
    reminders: Type.Optional(
      Described('its pending reminders; absent if it has none, or if the request lacked `details`', {
        total: Count('how many there are'),
        first: Type.Array(ReminderViewSchema, described('the 20 that are due first')),
      }),
    ),
    next: Nullable(Type.String(), 'pass as `cursor` for the next page; null on the last page'),
  },
);
export type WorkflowView = Shown<typeof WorkflowViewSchema>;
