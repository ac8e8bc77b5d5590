/**
 * Schemas of tasks that wait: what an attempt changes, when a suspended task wakes, and what its next attempt is given. Every
 * `value`, `message`, `data`, `payload` and `result` here is encoded like a payload (`src/wire/encoding/json-text.ts`), except a vote's `data`.
 */
import { failureClasses } from '../../domain/base/failure-class.ts';
import { LAST_STEPS_MAX } from '../../domain/workflows/call-traces.ts';
import { actorRoles } from '../../domain/base/actor-tasks.ts';
import {
  FAILED_TRIES_KEPT,
  KIND_LENGTH_MAX,
  TRY_CAUSES_MAX,
  TRY_ERROR_LENGTH_MAX,
  MOVE_DATA_LENGTH_MAX,
  NAME_LENGTH_MAX,
  NOTE_LENGTH_MAX,
  OPEN_CHILDREN_MAX,
  STATES_MAX,
  UNFINISHED_STEPS_MAX,
  WAKE_TYPES_MAX,
  WAIT_MS_MAX,
} from '../../domain/base/workflow-bounds.ts';
import { decisions, endStatuses, proposalOutcomes } from '../../domain/base/statuses.ts';
import { rejectionBounds } from '../../domain/base/ended-calls.ts';
import { COPIES_MAX } from '../../lib/text-edit.ts';
import { YEAR_MS } from '../../lib/duration.ts';
import {
  journalMarks,
  callStepStatuses,
  moveKinds,
  undoNotes,
} from '../../domain/workflows/workflows-model.ts';
import { Type } from '../validation/schema.ts';
import { Closed, type Shown } from '../views/views.ts';
import { Count, Elapsed, Id, ofAttempt, Text, TypeName } from './fields.ts';
import { defaultsMark, SubmittedTaskSchema, TaskSchema } from './submit.ts';
import { PREVIEW_LENGTH } from '../../domain/values/references.ts';
import { Hash, LargeSchema, typeMarks, UploadId } from './values.ts';
import { ProposeSchema } from './votes.ts';
import { answerStatuses } from '../../domain/answers/answers-model.ts';
import { SourceAdvanceSchema } from './source-work.ts';
import type { CopiedOn } from '../../domain/base/message-fields.ts';
import { submitter } from './submitter.ts';
import { waitKinds } from '../../domain/workflows/waits.ts';
import { TaskIndexSchema } from './task-index.ts';

/** The name of a task or a saved value, or the key of a child. */
export const Label = Type.String({ minLength: 1, maxLength: NAME_LENGTH_MAX });
/** The `key` that a step's function gets. */
export const StepKey = Type.String({ minLength: 1, maxLength: 1_024 });

const {
  type: _,
  name: _name,
  once: _once,
  replaces: _replaces,
  maxDelayMs: _ms,
  idempotencyKey: _key,
  approval: _approval,
  ...startFields
} = TaskSchema.properties;
/** The payload and options of the task that a message starts if nothing holds the name. */
export const StartSchema = Closed(startFields);

/** With an upload, the value beside it is ignored. */
const upload = Type.Optional(UploadId);
/** The fields of a message as the leader gets it. `messageType` is the field `type` of an uploaded one. */
export const uploadFields = {
  messageUpload: upload,
  typeMarks,
  messageType: Type.Optional(Text(NAME_LENGTH_MAX)),
  /** For a machine: like the task option `inputMarks`. */
  eventMarks: startFields.inputMarks,
  /** The message's text has marks, so its task needs an agent that reads them. */
  values: startFields.values,
  orStart: Type.Optional(Closed({ ...startFields, payloadUpload: upload, typeMarks, defaultsMark })),
};
/** Only for an agent with the feature `largeValues`. */
const large = Type.Optional(LargeSchema);

/** The sender's version of the recipient's type. While the message is unread, it counts like the task option of that name. */
export const versionFields = {
  minVersion: startFields.minVersion,
  machineVersion: startFields.machineVersion,
};

/** What a message or an assignment carries: see `CarriedFields`. */
export const carriedFields = { carried: startFields.carried, propagated: startFields.propagated };

/** They make a message a reminder. */
export const reminderFields = {
  delayMs: Type.Optional(
    Type.Number({
      minimum: 0,
      maximum: WAIT_MS_MAX,
      description: 'the task gets the message after this many milliseconds, unless it has ended',
    }),
  ),
  reminder: Type.Optional(
    Type.String({
      minLength: 1,
      maxLength: NAME_LENGTH_MAX,
      description: 'a name for the delayed message, by which a later one replaces it, or it is cancelled',
    }),
  ),
  everyMs: Type.Optional(
    Type.Number({
      minimum: 1,
      maximum: WAIT_MS_MAX,
      description:
        'the named reminder repeats at this interval, which is also its default delay; a time is skipped while its last message is unread',
    }),
  ),
};

const addresses = [Closed({ id: Id }), Closed({ type: TypeName, name: Label })] as const;
const AddressSchema = Type.Union([...addresses]);

/** `false` exempts a child or vote from the cancellation with which its owner's cleanup begins. */
const cancellable = Type.Optional(Type.Literal(false));
/** If the child's name or idempotency key is in use, it fails at once, and the report is not refused. */
const settled = Type.Optional(Type.Literal(true));
/** `awaited`: the child is cancelled then, and a message reports its end once its descendants have ended too. */
const childCancellable = Type.Optional(Type.Union([Type.Literal(false), Type.Literal('awaited')]));
/** The child is an actor of a statechart: see `ActorRole`. */
const actor = Type.Optional(Type.Enum([...actorRoles]));
/** Names the step that starts a task or sends a message, for the seed of its step keys: see `ChildRequest`. */
const cause = Type.Optional(Label);
/** From a statechart: the number of the event in `read` from which a child or message inherits. Only if that event carries anything. */
const carriedOf = Type.Optional(Count);
/** A value's place in the history of its workflow: see `JournalEntry`. A task that has one goes only to agents with the feature `journal`. */
const journalFields = {
  after: Count,
  order: Type.Optional(Count),
  of: Type.Optional(Label),
  message: Type.Optional(
    Closed({ number: Count, at: Elapsed, type: Type.Union([Text(NAME_LENGTH_MAX), Type.Null()]) }),
  ),
  startedAt: Type.Optional(Elapsed),
  tries: Type.Optional(Count),
  beside: Type.Optional(Label),
  alsoBeside: Type.Optional(Label),
  isInner: Type.Optional(Type.Literal(true)),
  isUnprompted: Type.Optional(Type.Literal(true)),
  isAdded: Type.Optional(Type.Literal(true)),
  hasErrors: Type.Optional(Type.Literal(true)),
  mark: Type.Optional(Type.Enum([...journalMarks])),
  // These three are only for ledger format 11 or later.
  undo: Type.Optional(Type.Enum([...undoNotes])),
  generation: Type.Optional(Count),
  isFinal: Type.Optional(Type.Literal(true)),
};
const tryCauseFields = {
  message: Text(TRY_ERROR_LENGTH_MAX),
  name: Type.Optional(Text(255)),
  code: Type.Optional(Text(255)),
};
/** Tries of a step that have just failed. The leader appends them to those that it has. */
const errors = Type.Optional(
  Type.Array(
    Closed({
      at: Elapsed,
      // `name`, `code`, `causes` and `class` are only for ledger format 11 or later.
      ...tryCauseFields,
      causes: Type.Optional(Type.Array(Closed(tryCauseFields), { maxItems: TRY_CAUSES_MAX })),
      class: Type.Optional(Type.Enum([...failureClasses])),
      number: Type.Optional(Count),
      startedAt: Type.Optional(Elapsed),
    }),
    { maxItems: FAILED_TRIES_KEPT },
  ),
);

const States = Type.Array(Label, { maxItems: STATES_MAX });
/** Something that an instance took: see `ReportedMove`. */
const MoveSchema = Closed({
  kind: Type.Optional(Type.Enum([...moveKinds])),
  message: Type.Optional(Count),
  type: Type.Optional(Text(NAME_LENGTH_MAX)),
  at: Type.Optional(Elapsed),
  from: Type.Optional(States),
  to: Type.Optional(States),
  isIgnored: Type.Optional(Type.Literal(true)),
  error: Type.Optional(Text(NOTE_LENGTH_MAX)),
  data: Type.Optional(Text(MOVE_DATA_LENGTH_MAX)),
  bytes: Type.Optional(Count),
  isWrapped: Type.Optional(Type.Literal(true)),
  lastSteps: Type.Optional(
    Type.Array(
      Closed({ name: Label, status: Type.Enum([...callStepStatuses]), tookMs: Type.Optional(Elapsed) }),
      { maxItems: LAST_STEPS_MAX },
    ),
  ),
  keepsCaller: Type.Optional(Type.Literal(true)),
  /** Only in ledger format 11 or later. */
  index: Type.Optional(TaskIndexSchema),
});

const rejectionFields = {
  message: Type.String({ minLength: 1, maxLength: rejectionBounds.message }),
  name: Type.Optional(Text(rejectionBounds.word)),
  code: Type.Optional(Text(rejectionBounds.word)),
};
/** A call that an actor has ended: see `ReportedCall`. */
const EndedCallSchema = Closed({
  number: Count,
  omitted: Type.Optional(Text(rejectionBounds.word)),
  tookMs: Type.Optional(Type.Integer({ minimum: 0, maximum: YEAR_MS })),
  error: Type.Optional(
    Closed({
      ...rejectionFields,
      causes: Type.Optional(Type.Array(Closed(rejectionFields), { maxItems: 1 })),
      stack: Type.Optional(Text(rejectionBounds.stack)),
    }),
  ),
  isUnknown: Type.Optional(Type.Literal(true)),
});

/** From a source: the task keeps a refused message, and fails at once with this error. */
const refusal = EndedCallSchema.properties.error;

/** See `OpenWait`. */
const OpenWaitSchema = Closed({
  kind: Type.Enum([...waitKinds]),
  name: Type.Optional(Label),
  types: Type.Optional(Type.Array(Type.String())),
  count: Type.Optional(Count),
});

/** Applied in one entry, all or nothing. Counts that exceed a limit are refused for this report alone, not by the schema. */
export const ChangesSchema = Closed({
  /** A value replaces the one of the same name. `kind` and `tookMs` are for display. */
  values: Type.Optional(
    Type.Array(
      Closed({
        name: Label,
        value: Type.Unknown(),
        valueUpload: upload,
        typeMarks,
        kind: Type.Optional(Text(KIND_LENGTH_MAX)),
        tookMs: Type.Optional(Elapsed),
        /** When a step without `journal` ended. Default: when it is stored. */
        at: Type.Optional(Elapsed),
        journal: Type.Optional(Closed({ ...journalFields, errors })),
        /** `value` and `copies` are a `TextEdit` of the saved text, which has this length. Only in `columns`, in a suspension or a commit. */
        edit: Type.Optional(
          Closed({
            length: Count,
            copies: Type.Array(Count, { maxItems: 3 * COPIES_MAX }),
            /** The saved text is a large state with the hash `before`, and the edit counts bytes. The others describe the new text. */
            large: Type.Optional(Closed({ before: Hash, hash: Hash, preview: Text(PREVIEW_LENGTH) })),
          }),
        ),
      }),
    ),
  ),
  /** Numbers of the messages that were read. */
  read: Type.Optional(Type.Array(Count)),
  /** Number of the latest message that the attempt has fetched while it ran. Messages up to it may be read, and do not wake the task. */
  shown: Type.Optional(Count),
  /** Keys of children to cancel and votes to withdraw, before `children` start. No message reports these ends, and an unread one is removed. */
  cancel: Type.Optional(Type.Array(Label)),
  /** A key is unique among the task's open children and votes. */
  children: Type.Optional(
    Type.Array(
      Closed({
        key: Label,
        task: SubmittedTaskSchema,
        cancellable: childCancellable,
        actor,
        /** Of a promise: the keys of the stopped promises that it waits for. Only in ledger format 11 or later. */
        follows: Type.Optional(Type.Array(Label, { maxItems: OPEN_CHILDREN_MAX })),
        settled,
        cause,
        carriedOf,
      }),
    ),
  ),
  /** Like `cancel`, but after `children` have started and `sends` are stored. */
  stop: Type.Optional(Type.Array(Label)),
  votes: Type.Optional(Type.Array(Closed({ key: Label, proposal: ProposeSchema, cancellable }))),
  /** Tasks without a parent. For each, the task gets a `started` message with the same key, unless it is a statechart. `carriedOf` is only for ledger format 11 or later. */
  starts: Type.Optional(
    Type.Array(Closed({ key: Label, task: SubmittedTaskSchema, cause, refusal, carriedOf })),
  ),
  /** Only in a commit of a source: its new position. The task gets no `started` messages. */
  source: Type.Optional(SourceAdvanceSchema),
  /** A message to a child that has ended is dropped. */
  sends: Type.Optional(
    Type.Array(
      Closed({
        to: Type.Union([Closed({ child: Label }), ...addresses]),
        message: Type.Unknown(),
        ...uploadFields,
        ...versionFields,
        ...reminderFields,
        cause,
        carriedOf,
        /** From a source: what its route gives, and the trace of the stream's message. */
        ...carriedFields,
        /** With `orStart`: a name whose task has ended and is still kept gives `ALREADY_ENDED`. */
        once: Type.Optional(Type.Literal(true)),
        /** It is between a statechart and an actor, and so may have the reserved type `xstate.actor`. */
        isActorMessage: Type.Optional(Type.Literal(true)),
        /** Makes it a request, which counts as a child with this key until a message brings its answer. Not with `states`. */
        request: Type.Optional(Closed({ key: Label, cancellable })),
        /**
         * `always`, `ifActor`: a commit that passes every check is refused with the field `hold`, and the sender keeps the message.
         * `over`: it was kept so, and is now stored, delayed or dropped.
         */
        hold: Type.Optional(Type.Enum(['always', 'ifActor', 'over'])),
      }),
    ),
  ),
  /** Before `sends` are stored. A task or reminder that does not exist is ignored. */
  cancelReminders: Type.Optional(Type.Array(Closed({ to: AddressSchema, reminder: Label }))),
  /** Like a request, whose answer has the status of that task when it has ended, and its result or error. Only in a commit. */
  awaits: Type.Optional(Closed({ key: Label, to: AddressSchema, cancellable })),
  /** Cancels another open task. Only in a commit. */
  cancelTask: Type.Optional(AddressSchema),
  /** That task may be an actor that has a state. */
  forcesCancel: Type.Optional(Type.Literal(true)),
  /** The `from.step` of each `sendMany` whose result is among the values. The leader then forgets its progress. */
  sentMany: Type.Optional(Type.Array(StepKey)),
  /** Answers to requests, by the numbers of their messages. With `isError`, the value is what the caller throws. */
  answers: Type.Optional(
    Type.Array(
      Closed({
        number: Count,
        value: Type.Unknown(),
        valueUpload: upload,
        typeMarks,
        isError: Type.Optional(Type.Literal(true)),
      }),
    ),
  ),
  /** The requests in `read` that will be answered later. Any other that has no answer gets null. */
  accepted: Type.Optional(Type.Array(Count)),
  /** The messages in `read` that the schema has refused, and the one-way calls that an invalid request has ended. Each is kept in a failed task with this error. */
  refused: Type.Optional(Type.Array(Closed({ number: Count, error: Closed(rejectionFields) }))),
  /** For a plain actor: the number of the unread message whose method is about to begin its first step. */
  call: Type.Optional(Count),
  /** That call has ended. Its children go, and all saved values but the state. */
  endsCall: Type.Optional(Type.Literal(true)),
  /** With the first state of an actor. From then on, no retention drops the task if it fails. */
  isActor: Type.Optional(Type.Literal(true)),
  /** Only with a result: the task ends, and a new one continues in its place. */
  successor: Type.Optional(Closed({ payload: Type.Unknown(), payloadUpload: upload, typeMarks })),
  /** From now on, a cancellation or expiry leaves the task this long to clean up. */
  cleanupMs: Type.Optional(Type.Integer({ minimum: 1, maximum: YEAR_MS })),
  /** Only with a suspension: the attempt knows of the cancellation. Without it, a task that is cleaning up is woken at once. */
  isCancelSeen: Type.Optional(Type.Literal(true)),
  /** The attempt has not got past the place of the last failure, so these steps give no retries back. Only after `failed` in the assignment. */
  keepsFailures: Type.Optional(Type.Literal(true)),
  /** The attempt only waits from now on, so its agent may be given other work. */
  freesSlot: Type.Optional(Type.Literal(true)),
  /** Tags to add to the task. Those beyond its limit are left out. */
  tags: TaskSchema.properties.tags,
  /** Where the task stands, such as "in state packing". It is not stored beside `waits`. */
  note: Type.Optional(Text(NOTE_LENGTH_MAX)),
  /** Only with a suspension: the open waits, from which the leader renders the note. Only in ledger format 11 or later. */
  waits: Type.Optional(Type.Array(OpenWaitSchema)),
  /** How many open waits `waits` leaves out. Each must have an open journal entry. */
  unlistedWaits: Type.Optional(Type.Integer({ minimum: 1, maximum: Number.MAX_SAFE_INTEGER })),
  /** The active leaf states of a statechart, as dotted paths. */
  states: Type.Optional(States),
  /** All indexed fields, for the state that these changes leave. A changed state without it removes them. Only in ledger format 11 or later. */
  index: Type.Optional(TaskIndexSchema),
  /** For the history of a statechart's instance, oldest first. */
  moves: Type.Optional(Type.Array(MoveSchema)),
  /** The leader also publishes each transition on the task's own subject. Only in ledger format 11 or later. */
  publishes: Type.Optional(Type.Literal(true)),
  /** The calls in `read` that an actor has ended, for the fleet's counts. */
  calls: Type.Optional(Type.Array(EndedCallSchema)),
  /** The events that calls in `read` have emitted, as JSON texts. */
  emitted: Type.Optional(Type.Array(Closed({ number: Count, events: Type.Array(Type.String()) }))),
  /** The chart of the task's type, for display. Send it only if the assignment's `charts` lacks its digest. `shape` is JSON text. */
  chart: Type.Optional(
    Closed({
      version: Type.Integer({ minimum: 0, maximum: Number.MAX_SAFE_INTEGER }),
      digest: Type.String({ pattern: '^[\\w-]{1,32}$' }),
      shape: Type.Optional(Type.String()),
    }),
  ),
});
export type Changes = Shown<typeof ChangesSchema>;

/** What made an attempt fail. */
export const BlameSchema = Closed({
  /** The step or wait that threw. */
  step: Type.Optional(Label),
  /** Number of the sent message that the attempt took last, if nothing has come of it. A retry with `skip` drops it. */
  message: Type.Optional(Count),
  /** A stored failure ended the handler, so the failure is final, and only a retry with `from` or `fresh` can help. */
  isStored: Type.Optional(Type.Literal(true)),
  /** The schema has refused the payload. If the task has recorded nothing, the failure is final and frees its name. */
  isPayload: Type.Optional(Type.Literal(true)),
  /** The step or child belongs to a cleanup, so the task fails, and a retry continues the cleanup. */
  isCleanup: Type.Optional(Type.Literal(true)),
  /** The default tries of a step or child have run out. */
  isExhausted: Type.Optional(Type.Literal(true)),
  /** The last step that a cancellation has refused each branch, unless a cleanup has followed. Only in ledger format 11 or later. */
  unfinished: Type.Optional(
    Closed({
      steps: Type.Array(Label, { minItems: 1, maxItems: UNFINISHED_STEPS_MAX }),
      needsAttention: Type.Optional(Type.Literal(true)),
    }),
  ),
});

/** What wakes a suspended task. Only messages that its last attempt was not shown count. */
export const WakeSchema = Closed({
  at: Type.Optional(Type.Number({ minimum: 0, description: 'ledger time' })),
  messages: Type.Optional(
    Type.Union([Type.Literal('any'), Type.Array(Text(NAME_LENGTH_MAX), { maxItems: WAKE_TYPES_MAX })], {
      description: 'sent messages, by their type; default any, and an empty list means none',
    }),
  ),
  children: Type.Optional(
    Type.Enum(['any', 'all', 'none'], {
      description: 'the ends of children and votes; default any, and all waits until none is open',
    }),
  ),
  idleMs: Type.Optional(
    Type.Number({
      minimum: 1,
      maximum: WAIT_MS_MAX,
      description: 'an actor ends after this long without a call or a reminder',
    }),
  ),
  isRetry: Type.Optional(
    Type.Literal(true, { description: 'a step pauses between two tries, and its next try may come early' }),
  ),
  isHeld: Type.Optional(
    Type.Literal(true, { description: '`at` has passed, and the timer waits for a source of the type' }),
  ),
});
export type Wake = Shown<typeof WakeSchema>;

const errorCause = {
  message: Type.String(),
  name: Type.Optional(Type.String()),
  code: Type.Optional(Type.String()),
};
/** Numbers count from 1 within a task. `at` is the ledger time at which the message was stored or, if a source has routed it, published. */
const stored = { number: Count, at: Type.Number() };
const AskBallotSchema = Type.Object({
  voter: Type.String(),
  decision: Type.Enum([...decisions]),
  reason: Type.Union([Type.String(), Type.Null()]),
  /** The voter is a person, and not an agent. */
  isPerson: Type.Boolean(),
  /** The team as whose member the person has voted. */
  team: Type.Optional(Type.String()),
  /** In a panel: the seat that the voter filled, and what it chose. */
  seat: Type.Optional(Type.String()),
  choice: Type.Optional(Type.String()),
});
/** One voter's answer to `ask`. */
export type AskBallot = Shown<typeof AskBallotSchema>;

const deliveredFields = {
  marks: Type.Optional(Type.String()),
  as: Type.Optional(Type.String()),
  ...carriedFields,
  reminder: Type.Optional(Type.String()),
  isRequest: Type.Optional(Type.Boolean()),
  keySeed: Type.Optional(Type.String()),
  keySalt: Type.Optional(Type.String()),
  routed: Type.Optional(Type.Object({ source: Type.String(), sequence: Type.Integer() })),
  submitter,
  dueAt: Type.Optional(Type.Number()),
} satisfies Record<CopiedOn<'agent'>, unknown>;

export const MessageSchema = Type.Union([
  // `type` is the message's own field of that name, if that is a string.
  Type.Object({
    kind: Type.Literal('sent'),
    ...stored,
    type: Type.Union([Type.String(), Type.Null()]),
    data: Type.Unknown(),
    ...deliveredFields,
    large,
    typeMarks,
  }),
  Type.Object({
    kind: Type.Literal('child'),
    ...stored,
    key: Label,
    id: Id,
    status: Type.Enum([...endStatuses]),
    result: Type.Optional(Type.Unknown()),
    answer: Type.Optional(Type.Enum([...answerStatuses])),
    /** The child has failed because default tries have run out. */
    isExhausted: Type.Optional(Type.Boolean()),
    large,
    typeMarks,
    error: Type.Optional(
      Type.Object({ ...errorCause, causes: Type.Optional(Type.Array(Type.Object(errorCause))) }),
    ),
  }),
  Type.Object({
    kind: Type.Literal('vote'),
    ...stored,
    key: Label,
    id: Id,
    status: Type.Enum([...proposalOutcomes]),
    approved: Type.Boolean(),
    /** People first. Absent if the stored message has none. */
    ballots: Type.Optional(Type.Array(AskBallotSchema)),
    /** The choice that a panel approved. */
    choice: Type.Optional(Type.String()),
  }),
  // The answer to one of `starts`. It wakes the task, whatever its `wake` says.
  Type.Object({ kind: Type.Literal('started'), ...stored, key: Label, id: Id }),
]);
/** An agent that has parsed the value of a message adds `exactMarks`, if its text had marks. */
export type MailboxMessage = Shown<typeof MessageSchema> & { readonly exactMarks?: string };

const pageFields = {
  saved: Type.Array(
    Type.Object({
      name: Label,
      value: Type.Unknown(),
      large,
      typeMarks,
      kind: Type.Optional(Type.String()),
      journal: Type.Optional(Type.Object(journalFields)),
      /** Work with an `order` ended this long after its `startedAt`, and a step without `journal` ended `at`. */
      tookMs: Type.Optional(Type.Number()),
      at: Type.Optional(Type.Number()),
    }),
  ),
  /** Unread, in ledger order. */
  messages: Type.Array(MessageSchema),
  /** Keys of the children and votes that were open at the assignment. */
  open: Type.Array(Label),
  /** The three lists continue. Fetch the rest with this cursor, and append it, before the handler starts. */
  next: Type.Optional(Text(64)),
};

export const WorkflowPageSchema = Type.Object(pageFields);

/** The task was cancelled or has expired at this ledger time, and is cleaning up. */
export const CancellationSchema = Type.Object({
  at: Type.Number(),
  isExpiry: Type.Boolean(),
  /** The leader awaits every child that lacks `cancellable: false`, so the children of a cleanup need that field. */
  awaitsChildren: Type.Optional(Type.Literal(true)),
  /** An earlier attempt or a predecessor has run, so the task cleans up even if it has no records. */
  hasBegun: Type.Optional(Type.Literal(true)),
  /** The task had failed at this step or wait, which throws `Cancelled` instead of running again. */
  failedStep: Type.Optional(Label),
  /** Keys of the open requests that have an undo, or go to actors. Their answers still come, and the agent waits for them as for running steps. */
  awaitedRequests: Type.Optional(Type.Array(Label)),
  /** The task had failed after a lost attempt, so its first steps without a record may have had their effect. They do not run again. */
  wasCutOff: Type.Optional(Type.Literal(true)),
  /** These steps run although the task is cancelled, and so does what follows them. Only to an agent with the feature `finishing`. */
  finishes: Type.Optional(Type.Array(Label)),
});
export type Cancellation = Shown<typeof CancellationSchema>;

/** The task has `count` saved values, as this attempt left them on the same agent. It ended with a suspension, or else failed. */
const CachedSchema = Type.Object({
  attempt: Count,
  attemptToken: Count,
  isSuspended: Type.Boolean(),
  count: Count,
});
export type CachedValues = Shown<typeof CachedSchema>;

/** A child of an instance that has not begun, or began late. */
const DelayedActorSchema = Type.Object({
  key: Label,
  submittedAt: Type.Number(),
  /** When its latest attempt was assigned or, while it is pending, since when an agent could have been given it. */
  since: Type.Number(),
  isPending: Type.Boolean(),
});
export type DelayedActor = Shown<typeof DelayedActorSchema>;

/** Part of the assignment of a statechart's instance, or of a plain actor. */
export const InstanceInputSchema = Type.Object({
  /** Until it has stored a state: the ledger time at which it became due. */
  dueAt: Type.Optional(Type.Number()),
  /** Its task options of these names. */
  inputMarks: Type.Optional(Type.String()),
  fromSnapshot: Type.Optional(Type.Boolean()),
  /** The machine must refuse the snapshot unless its definition accepts snapshots. */
  checksSnapshot: Type.Optional(Type.Boolean()),
  delayedActors: Type.Optional(Type.Array(DelayedActorSchema)),
  /** Its promises that begin after stopped ones: how long each has waited, and whether it still does. */
  followers: Type.Optional(
    Type.Array(Type.Object({ key: Label, waitedMs: Type.Number(), isWaiting: Type.Boolean() })),
  ),
  /** The instance's task options of these names, if it has either. */
  placement: Type.Optional(
    Type.Object({
      agent: Type.Optional(Type.String()),
      requiredCapabilities: Type.Optional(Type.Array(Type.String())),
    }),
  ),
  /** For a plain actor: the method of its first message has begun a step. */
  isInCall: Type.Optional(Type.Boolean()),
  /** With `isInCall`, for an agent with the feature `undo`: that call was dropped at this time, and only its undos may run. */
  droppedAt: Type.Optional(Type.Number()),
  /** Present if an attempt was lost or ran too long since the task last suspended: how many of those count against the task. */
  crashes: Type.Optional(Count),
  /** The task has `expiresMs`, of which a plain actor warns. */
  hasExpiry: Type.Optional(Type.Boolean()),
});
export type InstanceInput = Shown<typeof InstanceInputSchema>;

/** The cursor of an assignment's first page. */
export const FIRST_CURSOR = '0';

/** Part of the assignment of a task that has durable state. */
export const WorkflowInputSchema = Type.Object({
  /** Ledger time of the assignment. Messages stored after it are not shown, and wake the task once it has suspended. */
  at: Type.Number(),
  /** The leader's ledger time when it sent this. */
  now: Type.Number(),
  /** Number of the latest message that the attempt is shown, read or not. */
  shown: Type.Optional(Count),
  /** A step that an earlier attempt reached after it had suspended. This one must wait for it before it suspends. */
  late: Type.Optional(Label),
  /** How often the task was retried with `from` or `fresh`. Default 0. */
  generation: Type.Optional(Count),
  cancellation: Type.Optional(CancellationSchema),
  /** The task has used retries since it last made progress. `step` is the one that its latest failure was blamed on. */
  failed: Type.Optional(Type.Object({ step: Type.Optional(Label) })),
  /** `now`: each pause that allowed `isRetry` is over, for an extra try. `manual`: so it is, and the tries of each step begin afresh. */
  retry: Type.Optional(Type.Enum(['now', 'manual'])),
  /** Open requests whose time is up. `failing` names the work that the recipient keeps trying, for the message of the timeout. */
  overdue: Type.Optional(Type.Array(Type.Object({ key: Label, failing: Type.String() }))),
  /** The task has diverged, and this is an offer. The first commit, even an empty one, tells the leader that the code follows it. */
  isDiverged: Type.Optional(Type.Boolean()),
  /** The pages leave out the saved values. An agent that lacks them fetches all pages from the cursor `0`. Only with the feature `cache`. */
  cached: Type.Optional(CachedSchema),
  ...pageFields,
});

export type WorkflowInput = Shown<typeof WorkflowInputSchema>;

/** With a message's number after it, the cursor of the later messages. */
export const NEWS_CURSOR = 'after-';
/** With a version after it, the cursor of an empty page that comes with that version's statechart. */
export const CHART_CURSOR = 'chart-';

/**
 * Fetches the next page of an assignment's `durable`, or the messages that were stored since. It is sent on the agent's report subject,
 * so it needs no further permission.
 */
export const FetchSchema = Closed({
  incarnation: Id,
  fetch: Closed({
    ...ofAttempt,
    cursor: Text(64),
    /** With later messages: the time of a due timer that is after the attempt's `deliveredUntil`. */
    heldAt: Type.Optional(Type.Number()),
  }),
});
export type FetchMessage = Shown<typeof FetchSchema>;

/** `page` is null if the agent no longer owns the attempt. Values are encoded like the request. */
export const FetchReplySchema = Type.Object({
  term: Count,
  page: Type.Union([WorkflowPageSchema, Type.Null()]),
  /** The leader's ledger time. The last page of later messages has all that were stored before it. */
  now: Type.Optional(Type.Number()),
  /** With later messages: this leader will list the attempt under `mail` when there is another. */
  isWatched: Type.Optional(Type.Boolean()),
  /** With later messages: replaces the field of that name in the assignment. */
  deliveredUntil: Type.Optional(Type.Number()),
  /** For the cursor of a statechart: its JSON, if the fleet has it. */
  shape: Type.Optional(Type.String()),
});
export type FetchReply = Shown<typeof FetchReplySchema>;
export type WorkflowPage = NonNullable<FetchReply['page']>;
