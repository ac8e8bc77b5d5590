/**
 * The reader of a source whose wider version has gone and may return. It also fetches the subjects that this version has added, and ends a
 * batch before the first message of such a subject. Up to there the source can read without a loss. After `narrow`, it is an ordinary reader.
 */
import { coversSubject, withoutCovered } from '../../lib/subject-filter.ts';
import type { StreamBatch, StreamReader, StreamTrouble, UserStreamFacts } from '../../ports.ts';
import type { SourceRun } from './condition.ts';

export class AwaitingReader implements StreamReader {
  /** Reads only the source's own subjects, and ends no batch early. */
  readonly plain: StreamReader;
  readonly #subjects: readonly string[];
  #wide: StreamReader | null;
  /** The sequence before which the latest batch has ended. */
  #addedAt: number | null = null;

  /** Without `awaitedSubjects` in the assignment, the reader is narrow from the start. */
  static async open({ definition, host, stored: { awaitedSubjects } }: SourceRun): Promise<AwaitingReader> {
    const { subjects } = definition;
    const plain = await host.openStream(definition);
    if (awaitedSubjects === undefined || subjects.length === 0)
      return new AwaitingReader(subjects, plain, null);
    const both = awaitedSubjects.includes('>') ? [] : withoutCovered([...awaitedSubjects, ...subjects]);
    return new AwaitingReader(subjects, plain, await host.openStream({ ...definition, subjects: both }));
  }

  private constructor(subjects: readonly string[], plain: StreamReader, wide: StreamReader | null) {
    this.#subjects = subjects;
    this.plain = plain;
    this.#wide = wide;
  }

  get isWide(): boolean {
    return this.#wide !== null;
  }

  /** Whether the message with this sequence is known to have an added subject. */
  isAdded(sequence: number): boolean {
    return this.#addedAt === sequence;
  }

  /** Call when the stream has been replaced by a copy, which may have another message at that sequence. */
  forgetAdded(): void {
    this.#addedAt = null;
  }

  /** From now on, passes over the added subjects. */
  narrow(): void {
    this.#wide?.close();
    this.#wide = this.#addedAt = null;
  }

  async read(after: number): Promise<StreamBatch | StreamTrouble> {
    if (this.#wide === null) return this.plain.read(after);
    this.#addedAt = null;
    const batch = await this.#wide.read(after);
    if (batch.kind === 'trouble') return batch;
    const added = batch.messages.find(
      ({ subject }) => !this.#subjects.some((filter) => coversSubject(filter, subject)),
    );
    if (added === undefined) return batch;
    this.#addedAt = added.sequence;
    const messages = batch.messages.filter(({ sequence }) => sequence < added.sequence);
    const pending = batch.pending + batch.messages.length - messages.length;
    return { ...batch, messages, scanned: added.sequence - 1, pending };
  }

  describe(): Promise<UserStreamFacts | StreamTrouble> {
    return this.#current.describe();
  }

  lastBefore(ageMs: number): Promise<number | StreamTrouble> {
    return this.#current.lastBefore(ageMs);
  }

  hurry(): void {
    this.#current.hurry();
  }

  count(after: number): Promise<number | StreamTrouble> {
    return this.#current.count(after);
  }

  close(): void {
    this.#wide?.close();
    this.plain.close();
  }

  get #current(): StreamReader {
    return this.#wide ?? this.plain;
  }
}
