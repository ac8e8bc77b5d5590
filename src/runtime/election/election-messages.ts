/** What candidates say to each other: `conclave.<fleet>.agent.election.<id>`, JSON. Nothing here is binding. */
import type { AgentId } from '../../domain/model/ids.ts';
import type { Subscription } from '../../ports.ts';
import { contentTypes, encode } from '../../wire/codec.ts';
import { doorFor } from '../../wire/door.ts';
import { ElectionMessageSchema, type ElectionMessage } from '../../wire/messages.ts';
import { hear } from '../messaging/hearing.ts';
import type { AgentSurroundings } from '../messaging/surroundings.ts';

export interface ElectionMessagesOptions extends AgentSurroundings {
  /** What another has said, unless it is late. */
  readonly onSaid: (said: ElectionMessage, from: AgentId) => void;
}

const door = doorFor(ElectionMessageSchema);
const headers = { 'Content-Type': contentTypes.json };

export class ElectionMessages {
  readonly #options: ElectionMessagesOptions;
  #subscription: Subscription | null = null;
  /** Highest term that anybody spoke of: what names a lower one is late. */
  #term = 0;

  constructor(options: ElectionMessagesOptions) {
    this.#options = options;
  }

  /** Hears the others until `close`. */
  open(): void {
    const { id, onSaid } = this.#options;
    this.#subscription ??= hear(this.#options, 'election', door, (said, from) => {
      if (from === id || said.term < this.#term) return;
      this.#term = said.term;
      onSaid(said, from);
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
