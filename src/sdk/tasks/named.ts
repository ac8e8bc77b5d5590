/** Client-side types of messages and of tasks that are addressed by name. */
import type { WorkflowView } from '../../wire/messages/send.ts';
import type { Receipt, SendOptions, TaskHandle, TaskOptions, ReminderOptions } from './task.ts';
import type { WaitForOptions } from '../requests/wait-limit.ts';
import type { AnswerFor, MessageType } from './answers.ts';

export interface NamedSendOptions<Input = unknown> extends SendOptions {
  /**
   * The payload of a task to start if no task has the name. A new task is also started if the recipient ends without reading the message.
   * Default: `send` throws `NOT_FOUND` instead.
   */
  readonly orStart?: Input | undefined;
  /**
   * With `orStart`, starts at most one task for the name. After that task has ended, `send` throws `ALREADY_ENDED` for as long as the task
   * is kept. A message that it leaves unread starts no new task. Default false.
   */
  readonly once?: boolean | undefined;
  /** Options of the task that `orStart` starts. Default: those of the task type. */
  readonly startOptions?:
    | Omit<TaskOptions, 'name' | 'once' | 'replaces' | 'maxDelayMs' | 'idempotencyKey' | 'approval'>
    | undefined;
}

/**
 * A handle for whichever task has a name. Each call looks the name up: it finds the holder or, if the name is free, the last task that
 * had it and is still kept. Calls throw `NOT_FOUND` if there is neither.
 */
export interface NamedHandle<Input = unknown, Result = unknown, Message = unknown> extends Omit<
  TaskHandle<Result>,
  'id' | 'send'
> {
  /** Type of the task. */
  readonly type: string;
  /** The name that each call looks up. */
  readonly name: string;
  /** Like `send` of a task's handle. Also throws `NOT_FOUND` if no task has the name and there is no `orStart`. */
  send(message: Message, options?: NamedSendOptions<Input>): Promise<Receipt>;
  /** Returns a handle for the task that has the name now, or had it last. */
  current(): Promise<TaskHandle<Result, Message>>;
  /** Like `fleet.workflow`. */
  workflow(options?: WorkflowOptions): Promise<Workflow>;
}

/** The options of a request by name. A repeat with the same `idempotencyKey` gets the first answer. */
export interface NamedRequestOptions<Input = unknown>
  extends Omit<NamedSendOptions<Input>, keyof ReminderOptions>, WaitForOptions {}

/** What `fleet.named` returns for a task or workflow. Later releases may add members. */
export interface NamedTaskHandle<
  Input = unknown,
  Result = unknown,
  Message = unknown,
  Answers = unknown,
> extends NamedHandle<Input, Result, Message> {
  /** Like `fleet.request`, with the options of `send`. The type's `answers` types and validates the reply. */
  request<const Sent extends Message>(
    message: Sent,
    options?: NamedRequestOptions<Input>,
  ): Promise<AnswerFor<Answers, MessageType<Sent>, 'output'>>;
  /** Like `fleet.cancelReminder`. */
  cancelReminder(reminder: string): Promise<boolean>;
}

export interface WorkflowOptions {
  /** Lists only the journal entry or checkpoint of this name, and no messages or children. Default: lists everything. */
  readonly value?: string | undefined;
  /** Replaces each value whose JSON text has more characters than this by null and a `preview`. Default: values are whole. */
  readonly preview?: number | undefined;
}

/** A task's saved values, unread messages and children, and what it waits for. */
export type Workflow = Omit<WorkflowView, 'next' | 'totals'>;
