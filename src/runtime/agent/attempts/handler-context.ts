/**
 * The part of a handler's second argument that the runtime provides. Every member is an own, enumerable property that does not use
 * `this`, so it works when destructured and when a wrapper spreads or proxies the context.
 */
import { getOrMake } from '../../../lib/get-or-make.ts';
import type { WorkflowAttempt } from '../workflows/workflow-attempt.ts';
import type { RunningAttempt } from './running-attempt.ts';
import type { RunningTask } from './running-task.ts';
import type { PayloadOrigin } from './payload-origin.ts';
import type { ApprovalGate } from '../../../domain/votes/approval-gate.ts';
import { contextKey } from '../../../lib/context-key.ts';
import type { PackedValue } from '../../../values/codec.ts';

export interface AttemptContext {
  /** Aborted when the task is cancelled, ran too long, suspends, or belongs to another agent now. */
  readonly signal: AbortSignal;
  /**
   * Reports progress as a fraction from 0 to 1, with an optional note of up to 255 characters. It is shown while the handler runs, and is
   * not stored.
   */
  readonly progress: (share: number, note?: string) => void;
  /** What earlier attempts stored with `save` and `step`, by name. It does not change during an attempt. */
  readonly saved: Readonly<Record<string, unknown>>;
  /**
   * Sends a value of up to 64 KiB to the readers of `task.output()`. It never waits. A workflow stores it with its next step, and a
   * plain task only with `keepOutput`. Throws `TOO_LARGE`, or `INVALID` if the value cannot be sent.
   */
  readonly write: (value: unknown) => void;
  /**
   * Sends a log line to the same readers, and never throws. The line is stored under the same rules as a `write`. A failed attempt also
   * stores the last 4 KiB of its log.
   */
  readonly log: (text: string, fields?: object) => void;
}

/** Apart from `AttemptContext`, so that a test double of that need not implement it. */
export interface Tagging {
  /**
   * Adds tags to the task, and to the children that it starts from now on. It never waits, and a repeat changes nothing. Beyond ten tags it
   * logs a warning instead. Throws `INVALID` for a malformed tag.
   */
  readonly tag: (...tags: readonly string[]) => void;
}

/** A handler as the runtime calls it. The SDK adds the steps to the context (`src/sdk/tasks/handler.ts`). */
export type AttemptHandler = (task: RunningTask, context: AttemptContext & Tagging) => unknown;

/** What a context itself uses of its attempt. */
export interface ContextOwner extends Pick<RunningAttempt, 'abort' | 'leftBecause' | 'isSignalTaken'> {
  readonly durable: WorkflowAttempt | null;
  exactType?: object | undefined;
  readonly sentAt?: number;
}

/** What the members of a context do. One object serves all attempts of an agent. */
export interface ContextHost<Running = RunningAttempt> {
  progress(running: Running, share: number, note: unknown): void;
  durable(running: Running): WorkflowAttempt;
  origin(running: Running): PayloadOrigin;
  approval(running: Running): ApprovalGate;
  tag(running: Running, tags: readonly string[]): void;
  write(running: Running, value: unknown): void;
  log(running: Running, text: unknown, fields: unknown): void;
}

export function contextOf<Running extends ContextOwner>(
  running: Running,
  host: ContextHost<Running>,
  sent: PackedValue | undefined,
): AttemptContext & Tagging {
  return new Context(running, host, sent) as Context<Running> & AttemptContext;
}

/** Without a prototype, so that no name appears to be saved. */
const nothingSaved = Object.freeze(Object.create(null) as AttemptContext['saved']);

const savedObjects = new WeakMap<WorkflowAttempt, AttemptContext['saved']>();

function savedIn(attempt: WorkflowAttempt): AttemptContext['saved'] {
  attempt.isSavedRead = true;
  const values = Object.create(null) as Record<string, unknown>;
  for (const [name, each] of attempt.saved)
    if (each.kind === undefined || each.kind === 'step') values[name] = each.value;
  return Object.freeze(values);
}

/** What a context has under `contextKey`. A private field could not be read through a proxy of the context or an object that inherits from it. */
export class AttemptAccess<Running extends ContextOwner = ContextOwner> {
  /** The payload with its marks, if it has any. */
  readonly sent: PackedValue | undefined;
  /** Set by the SDK, which adds the steps. */
  steps: object | undefined;
  readonly #running: Running;
  readonly #host: ContextHost<Running>;

  constructor(running: Running, host: ContextHost<Running>, sent: PackedValue | undefined) {
    this.#running = running;
    this.#host = host;
    this.sent = sent;
  }

  signal(): AbortSignal {
    const running = this.#running;
    running.abort ??= new AbortController();
    running.isSignalTaken = true;
    if (running.leftBecause !== undefined) running.abort.abort(running.leftBecause);
    return running.abort.signal;
  }

  workflow(): WorkflowAttempt {
    return this.#host.durable(this.#running);
  }

  /** Null for a task that has saved nothing, until `workflow` is called. */
  existingWorkflow(): WorkflowAttempt | null {
    return this.#running.durable;
  }

  /** A recent ledger time. Unlike `workflow().now()`, it leaves a plain task as it is. */
  recentTime(): number {
    return this.#running.sentAt ?? this.workflow().now();
  }

  /** The result is then written with the exact values of this type. */
  writeResultAs(exactType: object): void {
    this.#running.exactType = exactType;
  }

  origin(): PayloadOrigin {
    return this.#host.origin(this.#running);
  }

  approval(): ApprovalGate {
    return this.#host.approval(this.#running);
  }
}

/** A class, because an object literal with a getter takes four times as long to create. */
class Context<Running extends ContextOwner = ContextOwner> {
  readonly progress: AttemptContext['progress'];
  declare readonly saved: AttemptContext['saved'];
  readonly write: AttemptContext['write'];
  readonly log: AttemptContext['log'];
  readonly tag: Tagging['tag'];
  readonly [contextKey]: AttemptAccess<Running>;

  constructor(running: Running, host: ContextHost<Running>, sent: PackedValue | undefined) {
    this[contextKey] = new AttemptAccess(running, host, sent);
    this.progress = (share, note) => host.progress(running, share, note);
    if (running.durable === null) this.saved = nothingSaved;
    else Object.defineProperty(this, 'saved', Context.#saved);
    this.write = (value) => host.write(running, value);
    this.log = (text, fields) => host.log(running, text, fields);
    this.tag = (...tags) => host.tag(running, tags);
    Object.defineProperty(this, 'signal', Context.#signal);
  }

  /** Built on first use, since a long workflow has thousands of values and seldom looks at them here. */
  static readonly #saved = {
    get(this: Context): AttemptContext['saved'] {
      return getOrMake(savedObjects, this[contextKey].workflow(), savedIn);
    },
    set(this: Context, value: AttemptContext['saved']): void {
      Object.defineProperty(this, 'saved', { value, enumerable: true, configurable: true, writable: true });
    },
    enumerable: true,
    configurable: true,
  };

  static readonly #signal = {
    get(this: Context): AbortSignal {
      return this[contextKey].signal();
    },
    // So that a spread copy of the context includes the signal.
    enumerable: true,
  };
}
