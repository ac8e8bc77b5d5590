/**
 * Reads the part of the stream again in which the source has passed the messages of some recipients: see
 * `src/domain/sources/passed-recipients.ts`. It takes turns with the ordinary reading, so the position stands still during its commits.
 * Nothing here stops the source. The leader knows how many messages it has passed, and reports those that are not found.
 */
import { ConclaveError, errorKinds } from '../../domain/base/errors.ts';
import type { Address } from '../../domain/base/request-fields.ts';
import { addressText } from '../../domain/messages/messages-model.ts';
import { refusalFields } from '../../domain/sources/source-problems.ts';
import type { SourceCommit } from '../../domain/sources/sources-model.ts';
import type { StreamMessage, StreamReader, StreamTrouble } from '../../ports.ts';
import { BATCH_MESSAGES_MAX, batchOf, type Routed } from './batches.ts';
import type { SourceCondition, SourceRun } from './condition.ts';
import type { StreamCursor } from './cursor.ts';
import { effectsOf, type Effects } from './route.ts';

/** The longest that the ordinary reading waits for its turn, apart from one request. */
const TURN_MS = 250;
const PAUSE_MS = 1_000;
/** An election in JetStream fails fewer reads in a row. */
const QUIET_TROUBLES = 10;

interface Parts {
  readonly run: SourceRun;
  readonly condition: SourceCondition;
  readonly cursor: StreamCursor;
  readonly reader: StreamReader;
  /** Commits at the source's position. */
  readonly commit: (reread: NonNullable<SourceCommit['reread']>, sends: Effects['sends']) => Promise<void>;
}

export class Rereading {
  readonly #parts: Parts;
  readonly #keys: readonly string[];
  readonly #addresses: ReadonlySet<string>;
  /** Read and not yet committed, oldest first. */
  readonly #routed: Routed[] = [];
  #committed: number;
  #scanned: number;
  #batchSize = BATCH_MESSAGES_MAX;
  #pausedUntil = 0;
  #troubles = 0;
  #hasWarned = false;

  constructor(parts: Parts) {
    const { passed = [] } = parts.run.stored;
    this.#parts = parts;
    this.#keys = passed.map(({ key }) => key);
    this.#addresses = new Set(
      passed.flatMap(({ addresses }) => addresses.map((each) => addressText(each as Address))),
    );
    this.#committed = this.#scanned = Math.min(...passed.map(({ after }) => after));
  }

  /** Whether `takeTurn` has anything to do now. */
  get isDue(): boolean {
    return this.#parts.run.attempt.now() >= this.#pausedUntil;
  }

  /** `position` is that of the source. */
  async takeTurn(position: number): Promise<void> {
    const { run, condition } = this.#parts;
    for (const until = run.attempt.now() + TURN_MS; this.isDue && run.attempt.now() < until;) {
      condition.throwIfOver();
      if (this.#committed >= position) this.#end();
      else if (this.#committed < this.#scanned) await this.#commit();
      else await this.#read(position);
    }
  }

  async #read(position: number): Promise<void> {
    const { reader, cursor } = this.#parts;
    reader.hurry();
    const batch = await reader.read(this.#scanned);
    const stream = await reader.describe();
    if (batch.kind === 'trouble') this.#noteTrouble(batch);
    if (batch.kind === 'trouble' || stream.kind === 'trouble' || !cursor.isSameStream(stream)) {
      this.#pause();
      return;
    }
    this.#troubles = 0;
    const scanned = Math.min(position, batch.scanned);
    if (scanned <= this.#scanned) this.#pause();
    for (const message of batch.messages) if (message.sequence <= scanned) await this.#route(message);
    this.#scanned = Math.max(this.#scanned, scanned);
  }

  async #route(message: StreamMessage): Promise<void> {
    const { run, cursor } = this.#parts;
    // A message that `route` refuses was kept as a failed task at the first reading, or else counts as lost.
    const all = await effectsOf(run.definition, run.host, cursor.origin.created, message).catch(() => null);
    const sends = all?.sends.filter(({ to }) => this.#addresses.has(addressText(to as Address))) ?? [];
    if (sends.length > 0) this.#routed.push({ message, effects: { starts: [], sends }, isRefused: false });
  }

  async #commit(): Promise<void> {
    const { run, condition, commit } = this.#parts;
    const { sends, count } = batchOf(this.#routed.slice(0, this.#batchSize), 0, run.attempt.changesBytesMax);
    const next = this.#routed[count];
    const position = next === undefined ? this.#scanned : next.message.sequence - 1;
    try {
      await commit({ keys: this.#keys, after: this.#committed, position }, sends);
    } catch (error) {
      if (condition.isOver || !(error instanceof ConclaveError)) throw error;
      this.#notStored(error, count);
      return;
    }
    this.#routed.splice(0, count);
    this.#committed = position;
    this.#batchSize = Math.min(2 * this.#batchSize, BATCH_MESSAGES_MAX);
  }

  #notStored({ code, fields }: ConclaveError, count: number): void {
    const field = fields[0]?.field;
    this.#batchSize = Math.max(1, count >> 1);
    if (field === refusalFields.reread) this.#end();
    else if (field === refusalFields.moved) this.#parts.condition.handBack();
    else if (count === 1 && (code === 'INVALID' || code === 'TOO_LARGE')) this.#routed.shift();
    else if (count <= 1 || errorKinds[code].isRetryable) this.#pause();
  }

  /** The ordinary reading may work meanwhile, as on a stream that allows only one consumer. */
  #noteTrouble({ text }: StreamTrouble): void {
    this.#troubles += 1;
    if (this.#troubles < QUIET_TROUBLES || this.#hasWarned) return;
    this.#hasWarned = true;
    this.#parts.condition.caution({
      text: `the passed messages could not be read again: ${text}`,
      remedy: 'check with `nats stream info` that the stream allows a second consumer',
    });
  }

  #pause(): void {
    this.#pausedUntil = this.#parts.run.attempt.now() + PAUSE_MS;
  }

  #end(): void {
    this.#pausedUntil = Infinity;
    this.#parts.reader.close();
  }
}
