/** A task as it is requested, and as the ledger records it. These are apart from `events.ts`, so that the models of features can use them. */
import type { ActorRole } from '../base/actor-tasks.ts';
import type { HookedFailure } from '../base/failure-hook.ts';
import type { ProposalId, TaskId } from '../base/ids.ts';
import type { KeptMessage } from '../base/refused-message.ts';
import type { Tick } from '../base/request-fields.ts';
import type { RequestValue, StoredValue } from '../base/stored-value.ts';
import type { ProposalRequest } from '../votes/proposal-request.ts';
import type { StoredOptions } from './stored-options.ts';
import type { Submitter } from '../base/submitter.ts';

export interface TaskSpec<Payload = StoredValue | null> {
  readonly id: TaskId;
  readonly type: string;
  /** Null only in an event with `isRestart`, whose task takes its payload from a message. */
  readonly payload: Payload;
  /** 1–10, 10 first. */
  readonly priority: number;
  readonly requiredCapabilities: readonly string[];
  readonly target: string | null;
  readonly maxRetries: number;
  readonly runTimeoutMs: number | null;
  /** Earliest ledger time of assignment, or null for no delay. */
  readonly notBefore: number | null;
  /** The proposal that must approve it first. */
  readonly proposal: ProposalId | null;
  /** The task's W3C Trace Context. */
  readonly traceparent?: string;
  /** The other options that were given, if any. */
  readonly options?: StoredOptions;
  /** Set if a schedule submitted the task. */
  readonly tick?: Tick;
  /** Set if another task submitted it as its child. */
  readonly parent?: Parent;
  /** Set if it runs the `onFailure` of another task. */
  readonly failure?: HookedFailure;
  /** The source whose stream it reads, or whose refused message it keeps. */
  readonly source?: string;
  /** Who has asked for it, or for the task or call that has begun it. Absent if the request had no name. */
  readonly submitter?: Submitter;
  /** Set if it keeps a message that another task has refused. */
  readonly refused?: KeptMessage;
  /**
   * Its errors use the default tries in place of `maxRetries`: see `patient-tasks.ts`. In a request: unless its options say otherwise.
   * False if it was given a `maxRetries` that equals the default, and so could not be told from that.
   */
  readonly isPatient?: boolean | undefined;
  /** With `fromSnapshot`: its machine must accept snapshots. A task that was stored before that rule lacks it, and starts in any case. */
  readonly checksSnapshot?: true;
}

export interface Parent {
  readonly id: TaskId;
  /** The parent's name for this child. */
  readonly key: string;
  /** 1 for the child of a task that has no parent. */
  readonly level: number;
  /** It is not cancelled when its parent begins to clean up. */
  readonly cancellable?: false | 'awaited';
  /** It is an actor of a statechart. */
  readonly actor?: ActorRole;
  /** Only of a promise: the keys of the stopped promises that it waits for. */
  readonly follows?: readonly string[];
}

/** One validated task of a submission. Lists are sorted; defaults are not yet filled in. */
export interface TaskRequest<Payload = RequestValue> extends Omit<
  TaskSpec<Payload>,
  'id' | 'maxRetries' | 'notBefore' | 'proposal'
> {
  readonly maxRetries: number | null;
  readonly delayMs: number | null;
  /** Instead of `delayMs`: a ledger time, which may have passed. */
  readonly runAt?: number;
  readonly idempotencyKey: string | null;
  /** Distinguishes a resubmission from a different task under the same key. */
  readonly digest: string;
  readonly approval: ProposalRequest | null;
  /** The task whose tags it inherits, if that has any. */
  readonly tagsFrom?: TaskId;
  /** It was submitted with `once: false`. This is not part of a digest. */
  readonly mayRepeat?: true;
  /** Nobody relies on its idempotency key beyond the window. */
  readonly hasShortKey?: true;
  /** See `TaskVersions`. */
  readonly isFromTask?: true;
  /** See `Task`. */
  readonly keySeed?: string;
  /** The source whose route has submitted it. */
  readonly routedBy?: string;
  /** The time of the stream's message that starts it. */
  readonly routedAt?: number;
  /**
   * The options that its submitter gave, which win over its type's defaults; `all` if those have been applied. Default: the options in
   * which it differs from the fleet's defaults. It is not part of a digest.
   */
  readonly own?: readonly string[] | 'all';
  /** The `expiresMs` in its options, if nobody has given that. */
  readonly defaultExpiresMs?: number;
}

/** The fields of a spec that its type's defaults can replace. */
export type DefaultedSpec = Partial<
  Pick<
    TaskSpec,
    'priority' | 'requiredCapabilities' | 'target' | 'maxRetries' | 'runTimeoutMs' | 'traceparent' | 'options'
  >
>;

/** For a task that the leader submits by itself. */
export const internalTaskDefaults = {
  target: null,
  requiredCapabilities: [],
  maxRetries: null,
  runTimeoutMs: null,
  delayMs: null,
  idempotencyKey: null,
  digest: '',
  approval: null,
} as const satisfies Partial<TaskRequest>;
