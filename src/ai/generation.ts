/** One call of a function of the AI SDK: the names of its steps, and the conditions that must end it. */
import { workflowOf, type WorkflowAttempt } from '../runtime/agent/workflows/workflow-attempt.ts';
import type { WorkflowContext } from '../sdk/tasks/handler.ts';
import type { Chat } from './chat.ts';
import { isCondition } from './conditions.ts';
import type { DurableOptions } from './options.ts';

/** How often each attempt has used each name. */
const usesByAttempt = new WeakMap<WorkflowAttempt, Map<string, number>>();

export class Generation {
  readonly context: WorkflowContext;
  readonly options: DurableOptions;
  readonly chat: Chat | undefined;
  readonly #uses: Map<string, number>;
  readonly #name: string;
  readonly #stop = new AbortController();
  #round = 0;

  constructor(context: WorkflowContext, options: DurableOptions) {
    const attempt = workflowOf(context);
    this.context = context;
    this.options = options;
    this.chat = options.chat as Chat | undefined;
    this.chat?.began(this.signal);
    this.#uses = usesByAttempt.get(attempt) ?? new Map<string, number>();
    usesByAttempt.set(attempt, this.#uses);
    this.#name = this.#unique(options.name ?? 'ai');
  }

  /** Aborted by `stop`. */
  get signal(): AbortSignal {
    return this.#stop.signal;
  }

  /** The SDK calls its model in rounds, one after the other. */
  nextRound(): string {
    this.#round += 1;
    return this.round;
  }

  /** The name of the latest model call. */
  get round(): string {
    return `${this.#name}/${this.#round}`;
  }

  /** A name within the current round. Providers may use the id of a tool call again, so it cannot serve as one. */
  nameIn(what: string): string {
    return this.#unique(`${this.round}/${what}`);
  }

  /** The SDK would give a tool's error to the model, and would report that of a streamed call only as a part of the stream. */
  async guarded<T>(work: () => PromiseLike<T>): Promise<T> {
    this.signal.throwIfAborted();
    try {
      return await work();
    } catch (error) {
      if (isCondition(error, this.context)) this.stop(error);
      throw error;
    }
  }

  /** Ends the generation with this error. No further model call or tool call begins. */
  stop(error: unknown): void {
    this.#stop.abort(error);
  }

  #unique(name: string): string {
    const use = (this.#uses.get(name) ?? 0) + 1;
    this.#uses.set(name, use);
    return use === 1 ? name : `${name}#${use}`;
  }
}

export function anyOf(signal: AbortSignal, other: AbortSignal | undefined): AbortSignal {
  return other === undefined ? signal : AbortSignal.any([signal, other]);
}
