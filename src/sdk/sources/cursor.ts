/**
 * Reads a source's stream, and passes on only the messages that are known to follow the position without a loss.
 *
 * A consumer silently passes over removed messages, just as over those that do not match. So after a batch with a gap, the cursor asks
 * for the stream's first sequence. If that is not beyond the gap's start even now, nothing had been trimmed from the gap. The same answer
 * shows whether a new consumer has read the same stream. Until it comes, the batch waits.
 */
import type {
  StreamBatch,
  UserStreamFacts,
  StreamMessage,
  StreamReader,
  StreamTrouble,
} from '../../ports.ts';
import type { SourceCondition, SourceRun } from './condition.ts';

/** Lets a server that has just lost the lead of the stream find that out. */
const SECOND_LOOK_MS = 2_000;
const RECOUNT_MS = 2_000;

export class StreamCursor {
  /** Every matching message up to this sequence has been passed on. */
  scanned = 0;
  /** How many matching messages follow it. */
  pending = 0;
  /** Of the stream. Empty until that has been found. */
  created: string;
  readonly #run: SourceRun;
  readonly #reader: StreamReader;
  readonly #condition: SourceCondition;
  /** The reader's latest batch is known to be from the right stream. */
  #isVerified = false;
  /** The batch that was read to find the stream's start. */
  #early: StreamBatch | null = null;
  #countedAt = -Infinity;

  constructor(run: SourceRun, reader: StreamReader, condition: SourceCondition) {
    this.#run = run;
    this.#reader = reader;
    this.#condition = condition;
    this.created = run.stored.created ?? '';
  }

  /** Finds the stream, and sets `scanned` to the position from which to read. */
  async open(): Promise<void> {
    const { stored, definition, attempt } = this.#run;
    const position = stored.position ?? definition.from;
    if (typeof position === 'number') this.scanned = position;
    const stream = await this.#describe();
    if (position === 'first') this.scanned = await this.#start(stream);
    else if (position === 'new')
      this.scanned = await this.#ask(() => this.#reader.lastBefore(attempt.now() - stored.since));
    else this.#checkKept(stream);
  }

  /** The next messages, or none if the stream is idle. Throws the error that stops the source. */
  async next(): Promise<readonly StreamMessage[]> {
    const batch = this.#early ?? (await this.#reader.read(this.scanned));
    this.#early = null;
    this.#condition.throwIfOver();
    if (batch.kind === 'trouble') {
      await this.#waitFor(batch);
      this.#checkKept(await this.#describe());
      return [];
    }
    const adjacent = batch.messages.filter(({ sequence }, i) => sequence === this.scanned + 1 + i);
    const gapStart = this.scanned + adjacent.length + 1;
    const hasGap = adjacent.length === 0 || gapStart <= batch.scanned;
    if (this.#isVerified && batch.isContinued && !hasGap) return this.#pass(batch);
    this.#isVerified = false;
    const stream = await this.#describe();
    if (stream.last < batch.scanned) {
      await this.#condition.wait({
        cause: 'unavailable',
        text: `the servers disagree about the end of ${this.#name}`,
      });
      return [];
    }
    this.#isVerified = true;
    if (stream.first <= gapStart) return this.#pass(batch);
    if (adjacent.length === 0) this.#checkKept(stream);
    // The next call meets the gap.
    return this.#pass({ ...batch, messages: adjacent, scanned: gapStart - 1 });
  }

  /** Keeps `pending` current while nothing is read. */
  async recount(): Promise<void> {
    const now = this.#run.attempt.now();
    if (now - this.#countedAt < RECOUNT_MS) return;
    this.#countedAt = now;
    const count = await this.#reader.count(this.scanned);
    if (typeof count === 'number') this.pending = count;
  }

  get #name(): string {
    return `stream ${this.#run.definition.stream}`;
  }

  #pass({ messages, scanned, pending }: StreamBatch): readonly StreamMessage[] {
    this.scanned = scanned;
    this.pending = pending;
    this.#condition.lag = messages.length + pending;
    this.#condition.progressed();
    return messages;
  }

  /** A stream at its limit loses its first message with each new one. So this reads before it chooses the start, and keeps what it has read. */
  async #start({ first, last }: UserStreamFacts): Promise<number> {
    if (first > last) return last;
    const batch = await this.#ask(() => this.#reader.read(first - 1));
    const start = (await this.#describe()).first - 1;
    if (batch.scanned > start)
      this.#early = { ...batch, messages: batch.messages.filter(({ sequence }) => sequence > start) };
    return start;
  }

  /** Waits for a usable stream, and checks that it is the one to which the position belongs. */
  async #describe(): Promise<UserStreamFacts> {
    for (;;) {
      const stream = await this.#ask(() => this.#reader.describe());
      const { created, retention, last } = stream;
      if (this.created !== '' && created !== this.created)
        throw this.#condition.stop(
          'replaced',
          `${this.#name} was replaced: the position belongs to the one created at ${this.created}, and this one was created at ${created}`,
        );
      if (retention !== 'limits') {
        const text = `${this.#name} has ${retention} retention, which removes messages as consumers acknowledge them`;
        await this.#condition.wait({ cause: 'retention', text });
        continue;
      }
      this.created = created;
      if (last >= this.scanned) return stream;
      await this.#checkEnd(last);
    }
  }

  /** The answer may be from a stale server. The second look ignores what was stored since, which could hide a lost end. */
  async #checkEnd(last: number): Promise<void> {
    const { attempt } = this.#run;
    const seenAt = attempt.now();
    await this.#condition.sleep(SECOND_LOOK_MS);
    const confirmed = await this.#ask(() => this.#reader.lastBefore(attempt.now() - seenAt));
    if (confirmed < this.scanned)
      throw this.#condition.stop(
        'rewound',
        `${this.#name} ended at sequence ${last}, before the position ${this.scanned}`,
      );
  }

  #checkKept({ first }: UserStreamFacts): void {
    if (first > this.scanned + 1)
      throw this.#condition.stop(
        'trimmed',
        `${this.#name} has lost the sequences ${this.scanned + 1} to ${first - 1} before they were read`,
      );
  }

  async #ask<Answer extends number | StreamBatch | UserStreamFacts>(
    request: () => Promise<Answer | StreamTrouble>,
  ): Promise<Answer> {
    for (;;) {
      const answer = await request();
      this.#condition.throwIfOver();
      if (!isTrouble(answer)) return answer;
      await this.#waitFor(answer);
    }
  }

  #waitFor(trouble: StreamTrouble): Promise<void> {
    this.#condition.lag = null;
    return this.#condition.wait(trouble);
  }
}

function isTrouble(answer: number | { readonly kind: string }): answer is StreamTrouble {
  return typeof answer !== 'number' && answer.kind === 'trouble';
}
