/**
 * A task's saved values on an agent, and the cache that keeps them between attempts. The ledger stays the only truth: an entry is used
 * only by the attempt that directly follows the one that left it, and only if the leader describes that attempt as the entry does.
 */
import { valueBytes } from '../../../domain/base/value-bytes.ts';
import { isWorthCaching } from '../../../domain/workflows/cached-values.ts';
import { isStepKind } from '../../../domain/workflows/step-kinds.ts';
import type { JournalEntry } from '../../../domain/workflows/workflows-model.ts';
import { copyOfPlain } from '../../../wire/encoding/plain.ts';
import { receivedValue } from '../../../wire/encoding/json-text.ts';
import type { CachedValues, WorkflowPage } from '../../../wire/messages/workflows.ts';
import type { SavedValue } from './workflow-attempt.ts';

/** Memory of a record without its value. */
const RECORD_BYTES = 300;

/** One saved value. Users' code never gets its objects, only copies. */
export class SavedRecord {
  readonly name: string;
  readonly kind: string | undefined;
  readonly journal: JournalEntry | undefined;
  readonly bytes: number;
  /** The stored form. A step's is dropped once it is parsed, since nothing compares it with a later one. */
  stored: unknown;
  #parsed: unknown;

  /** `parsed`: what parsing the value would give, if nothing else refers to it. */
  constructor({ name, value, kind, journal }: WorkflowPage['saved'][number], parsed?: unknown) {
    this.name = name;
    this.kind = kind;
    this.journal = journal;
    this.bytes = valueBytes(value);
    this.stored = value;
    if (parsed !== undefined) this.#setParsed(parsed);
  }

  get memoryBytes(): number {
    return RECORD_BYTES + (isStepKind(this.kind) ? 1 : 2) * this.bytes;
  }

  copy(): unknown {
    if (this.#parsed === undefined) this.#setParsed(receivedValue(this.stored));
    return copyOfPlain(this.#parsed);
  }

  #setParsed(parsed: unknown): void {
    this.#parsed = parsed;
    if (isStepKind(this.kind)) this.stored = undefined;
  }
}

/** A record as one attempt sees it. */
export class AttemptValue implements SavedValue {
  readonly kind: string | undefined;
  readonly journal: JournalEntry | undefined;
  readonly #record: SavedRecord;
  #value: unknown;

  constructor(record: SavedRecord) {
    this.kind = record.kind;
    this.journal = record.journal;
    this.#record = record;
  }

  get value(): unknown {
    return (this.#value ??= this.#record.copy());
  }

  get stored(): unknown {
    return this.#record.stored;
  }
}

/** A task's records, in the order of the leader's. */
export class SavedRecords {
  readonly byName = new Map<string, SavedRecord>();
  bytes = 0;
  memoryBytes = 0;

  set(record: SavedRecord): void {
    const before = this.byName.get(record.name);
    this.bytes += record.bytes - (before?.bytes ?? 0);
    this.memoryBytes += record.memoryBytes - (before?.memoryBytes ?? 0);
    this.byName.set(record.name, record);
  }
}

interface Entry extends Omit<CachedValues, 'count'> {
  readonly records: SavedRecords;
}

export class SavedCache {
  readonly bytesMax: number;
  /** By task id, least recently used first. */
  readonly #entries = new Map<string, Entry>();
  #bytes = 0;

  constructor(bytesMax: number) {
    this.bytesMax = bytesMax;
  }

  /** Removes the task's entry. Returns its records if they are what the leader has left out. */
  take(id: string, wanted: CachedValues | undefined): SavedRecords | null {
    const entry = this.#remove(id);
    if (entry === undefined || wanted === undefined) return null;
    const isCurrent =
      entry.attempt === wanted.attempt &&
      entry.attemptToken === wanted.attemptToken &&
      // A suspension that the leader has refused ends as a failure, without its values.
      entry.isSuspended === wanted.isSuspended &&
      // Between two attempts, values can only be removed: by a manual retry.
      entry.records.byName.size === wanted.count;
    return isCurrent ? entry.records : null;
  }

  keep(id: string, entry: Entry): void {
    const { byName, bytes, memoryBytes } = entry.records;
    this.#remove(id);
    if (!isWorthCaching(byName.size, bytes) || memoryBytes > this.bytesMax) return;
    this.#entries.set(id, entry);
    this.#bytes += memoryBytes;
    if (this.#bytes <= this.bytesMax) return;
    for (const oldest of this.#entries.keys()) {
      this.#remove(oldest);
      if (this.#bytes <= this.bytesMax) return;
    }
  }

  #remove(id: string): Entry | undefined {
    const entry = this.#entries.get(id);
    if (entry === undefined) return undefined;
    this.#entries.delete(id);
    this.#bytes -= entry.records.memoryBytes;
    return entry;
  }
}
