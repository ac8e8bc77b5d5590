/** A payload or message that is checked and encoded already, by another thread or because it has marks. A request carries it to the leader without looking at its parts. */
import { recogniseAcrossCopies } from '../../lib/across-copies.ts';

/** What the senders of a message must know of it. */
export interface ValueSummary {
  /** Its field `type`, if that is text. */
  readonly type: string | undefined;
  /** It contains the address of a task, or a reference to an actor. */
  readonly hasReference: boolean;
}

/** The fields are private, so code that walks a request finds nothing inside. */
export class EncodedValue {
  static {
    recogniseAcrossCopies(this, 'EncodedValue');
  }

  readonly #text: Uint8Array;
  readonly #summary: ValueSummary;

  /** `text` is what `toJsonText` gives for the value, in UTF-8. */
  constructor(text: Uint8Array, summary: ValueSummary) {
    this.#text = text;
    this.#summary = summary;
  }

  get text(): Buffer {
    return Buffer.from(this.#text.buffer, this.#text.byteOffset, this.#text.length);
  }

  /** Reads like the field of the message itself. */
  get type(): string | undefined {
    return this.#summary.type;
  }

  get hasReference(): boolean {
    return this.#summary.hasReference;
  }
}
