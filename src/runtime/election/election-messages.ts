/** Messages between candidates, as JSON on `conclave.<fleet>.agent.election.<id>`. They are only advisory. */
import type { AgentId } from '../../domain/base/ids.ts';
import type { Subscription } from '../../ports.ts';
import { contentTypes, encode } from '../../wire/encoding/codec.ts';
import { validatorFor } from '../../wire/validation/validator.ts';
import { ElectionMessageSchema, type ElectionMessage } from '../../wire/messages/elections.ts';
import { hear } from '../messaging/agent-subscription.ts';
import type { AgentDependencies } from '../messaging/dependencies.ts';

export interface ElectionMessagesOptions extends AgentDependencies {
  /** Called for each message from another candidate, unless its term is stale. */
  readonly onMessage: (message: ElectionMessage, from: AgentId) => void;
}

const validator = validatorFor(ElectionMessageSchema);
const headers = { 'Content-Type': contentTypes.json };

export class ElectionMessages {
  readonly #options: ElectionMessagesOptions;
  #subscription: Subscription | null = null;
  /** Highest term seen in a message. Messages with a lower term are stale. */
  #term = 0;

  constructor(options: ElectionMessagesOptions) {
    this.#options = options;
  }

  /** Subscribes until `close`. */
  open(): void {
    const { id, onMessage } = this.#options;
    this.#subscription ??= hear(this.#options, 'election', validator, (message, from) => {
      if (from === id || message.term < this.#term) return;
      this.#term = message.term;
      onMessage(message, from);
    });
  }

  close(): void {
    this.#subscription?.close();
    this.#subscription = null;
  }

  say(message: ElectionMessage): void {
    const { bus, subjects, id } = this.#options;
    bus.publish({ subject: subjects.agent('election', id), data: encode(message, 'json'), headers });
  }
}
