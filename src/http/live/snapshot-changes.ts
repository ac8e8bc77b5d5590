/**
 * Sends a snapshot as a change of the context that its client already has. Everything here works on text to which the token's grants have
 * been applied, so neither a change nor its size tells of a field that the client may not see.
 *
 * A stream remembers only the digest of the context that it has last sent. The text is kept once for all streams that have it, and a
 * change is computed once for each such text.
 */
import { createHash } from 'node:crypto';
import { given } from '../../domain/base/fields.ts';
import { editOf } from '../../lib/text-edit.ts';
import { eventOfJson } from '../requests/server-sent-events.ts';

/** A shorter context is always sent whole, since a change would save next to nothing. */
const CONTEXT_LENGTH_MIN = 256;
/** Finding one changed place may scan the whole context. This bounds the characters that are scanned for one change. */
const SCANNED_LENGTH_MAX = 2 ** 26;
const PLACES_MIN = 8;

/** A snapshot as the clients with certain grants see it. */
export class ShownSnapshot {
  /** As JSON. */
  readonly context: string | undefined;
  /** Its other fields as JSON, in their order. Null holds the place of the context. */
  readonly #fields: readonly (string | null)[];
  readonly #id: number | undefined;
  #digest: string | undefined;
  #whole: Buffer | undefined;
  /** By the digest of the earlier context. */
  readonly #changes = new Map<string, Buffer>();

  /** `id` is that of its event. */
  constructor(snapshot: { readonly context?: unknown }, id: number | undefined) {
    this.context = JSON.stringify(snapshot.context);
    this.#fields = Object.entries(given(snapshot)).map(([field, value]) =>
      field === 'context' ? null : `"${field}":${JSON.stringify(value)}`,
    );
    this.#id = id;
  }

  /** Null if its context is too short for changes. */
  get digest(): string | null {
    if (this.context === undefined || this.context.length < CONTEXT_LENGTH_MIN) return null;
    return (this.#digest ??= createHash('sha256').update(this.context).digest('base64'));
  }

  get whole(): Buffer {
    return (this.#whole ??= this.#eventWith('snapshot', 'context', this.context));
  }

  /** The event for a client that has the context with this digest. It is the whole snapshot if no change is much shorter. */
  after(digest: string, earlier: string | undefined): Buffer {
    return this.#changes.getOrInsertComputed(digest, () => {
      if (digest === this.digest) return this.#eventWith('change', 'edit', undefined);
      if (earlier === undefined || this.context === undefined) return this.whole;
      const places = Math.max(PLACES_MIN, Math.floor(SCANNED_LENGTH_MAX / earlier.length));
      const edit = editOf(earlier, this.context, places);
      return edit === null ? this.whole : this.#eventWith('change', 'edit', JSON.stringify(edit));
    });
  }

  #eventWith(name: string, field: string, json: string | undefined): Buffer {
    const inPlaceOfContext = json === undefined ? [] : [`"${field}":${json}`];
    const data = `{${this.#fields.flatMap((each) => each ?? inPlaceOfContext).join(',')}}`;
    return Buffer.from(eventOfJson(name, data, this.#id));
  }
}

/** What one stream has sent. */
export interface ChangeWriter {
  /** The event for the stream's next snapshot. */
  eventFor(snapshot: ShownSnapshot): Buffer;
  close(): void;
}

interface KeptContext {
  readonly text: string;
  readonly writers: Set<ChangeWriter>;
}

/** The contexts that the streams of one server have last sent. Beyond `lengthMax` the oldest go, and their next change is sent whole. */
export class SentContexts {
  readonly #lengthMax: number;
  /** By digest, oldest first. */
  readonly #kept = new Map<string, KeptContext>();
  #length = 0;

  constructor(lengthMax: number) {
    this.#lengthMax = lengthMax;
  }

  writer(): ChangeWriter {
    let sent: string | null = null;
    const writer: ChangeWriter = {
      eventFor: (snapshot) => {
        const { digest, context = '' } = snapshot;
        const event =
          sent === null || digest === null
            ? snapshot.whole
            : snapshot.after(sent, this.#kept.get(sent)?.text);
        if (digest !== sent) writer.close();
        if (digest !== null) this.#keep(digest, context, writer);
        sent = digest;
        return event;
      },
      close: () => {
        if (sent !== null) this.#release(sent, writer);
      },
    };
    return writer;
  }

  #keep(digest: string, text: string, writer: ChangeWriter): void {
    if (!this.#kept.has(digest)) this.#length += text.length;
    this.#kept
      .getOrInsertComputed(digest, () => ({ text, writers: new Set<ChangeWriter>() }))
      .writers.add(writer);
    for (const [oldest, kept] of this.#kept) {
      if (this.#length <= this.#lengthMax) break;
      this.#remove(oldest, kept);
    }
  }

  #release(digest: string, writer: ChangeWriter): void {
    const kept = this.#kept.get(digest);
    if (kept?.writers.delete(writer) === true && kept.writers.size === 0) this.#remove(digest, kept);
  }

  #remove(digest: string, { text }: KeptContext): void {
    this.#kept.delete(digest);
    this.#length -= text.length;
  }
}
