/** What a user means to do with one press: its writes, each with an idempotency key. A repeat with the same keys has no second effect. */
import { GENERATED_KEY_PREFIX } from '../../lib/generated-key-prefix.ts';
import { send, type Write } from '../api/request.ts';

export class Intention {
  readonly #keys = new Map<string, string>();
  /** Those of the intention that this one may repeat. */
  readonly #earlier: ReadonlyMap<string, string>;

  /** `open`: the form's last intention, unless its outcome is known. Only that one can be repeated. */
  constructor(open: Intention | null) {
    this.#earlier = open === null ? new Map() : open.#keys;
  }

  get hasWritten(): boolean {
    return this.#keys.size > 0;
  }

  repeats(...write: Write): boolean {
    return this.#earlier.has(JSON.stringify(write));
  }

  send<Answer>(...write: Write): Promise<Answer> {
    const text = JSON.stringify(write);
    const key = this.#keys.get(text) ?? this.#earlier.get(text) ?? GENERATED_KEY_PREFIX + randomKey();
    // A repeat may fail before it reaches the later writes of the first try.
    if (!this.hasWritten && this.#earlier.has(text))
      for (const each of this.#earlier) this.#keys.set(...each);
    this.#keys.set(text, key);
    return send<Answer>(write, { 'Idempotency-Key': key });
  }
}

/** `randomUUID` is unavailable outside secure contexts. */
function randomKey(): string {
  const bytes = crypto.getRandomValues(new Uint8Array(16));
  return Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join('');
}
