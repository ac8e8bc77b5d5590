/** The context of a handler of `defineTask`. It has the same members and types as any other, but an editor strikes out its steps and waits. */
import type { ExactFunctions } from '../steps/steps.ts';
import type { TaskContext } from './handler.ts';

/** The second argument in a type of `defineTask`, which by default neither retries a step nor notices changed code. */
export interface PlainTaskContext<
  Message = unknown,
  Payload = unknown,
  Answers = unknown,
> extends TaskContext<Message, Payload, Answers> {
  /** @deprecated Define the type with `defineWorkflow`. */
  readonly step: TaskContext<Message, Payload, Answers>['step'];
  /** @deprecated Define the type with `defineWorkflow`. */
  readonly sleep: TaskContext<Message, Payload, Answers>['sleep'];
  /** @deprecated Define the type with `defineWorkflow`. */
  readonly call: TaskContext<Message, Payload, Answers>['call'];
  /** @deprecated Define the type with `defineWorkflow`. */
  readonly ask: TaskContext<Message, Payload, Answers>['ask'];
  /** @deprecated Define the type with `defineWorkflow`. */
  readonly receive: TaskContext<Message, Payload, Answers>['receive'];
  /** @deprecated Define the type with `defineWorkflow`. */
  readonly accept: TaskContext<Message, Payload, Answers>['accept'];
  /** @deprecated Define the type with `defineWorkflow`. */
  readonly request: TaskContext<Message, Payload, Answers>['request'];
  /** @deprecated Define the type with `defineWorkflow`. */
  readonly start: TaskContext<Message, Payload, Answers>['start'];
  /** @deprecated Define the type with `defineWorkflow`. */
  readonly send: TaskContext<Message, Payload, Answers>['send'];
  /** @deprecated Define the type with `defineWorkflow`. */
  readonly outcome: TaskContext<Message, Payload, Answers>['outcome'];
  /** @deprecated Define the type with `defineWorkflow`. */
  readonly cancel: TaskContext<Message, Payload, Answers>['cancel'];
  /** @deprecated Define the type with `defineWorkflow`. */
  readonly cancelReminder: TaskContext<Message, Payload, Answers>['cancelReminder'];
}

interface ExactPlainFunctions<KeepsTemporal> extends ExactFunctions<KeepsTemporal> {
  /** @deprecated Define the type with `defineWorkflow`. */
  readonly step: ExactFunctions<KeepsTemporal>['step'];
}

/** The second argument in a type of `defineTask` with `values: 'exact'`. */
export type ExactPlainTaskContext<
  Message = unknown,
  Payload = unknown,
  Answers = unknown,
  KeepsTemporal = false,
> = ExactPlainFunctions<KeepsTemporal> & PlainTaskContext<Message, Payload, Answers>;
