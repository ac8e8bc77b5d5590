/**
 * A task's saved values on an agent, and the cache that keeps them between attempts. The ledger stays the only truth: an entry is used
 * only by the attempt that directly follows the one that left it, and only if the leader describes that attempt as the entry does.
 *
 * The entry of a resident instance also has its assignment, for a few seconds. A small state is kept only that long. That of a workflow
 * may have its parked handler.
 */
import { valueBytes } from '../../../domain/base/value-bytes.ts';
import { isWorthCaching, RESIDENT_MS } from '../../../domain/workflows/cached-values.ts';
import { isStepKind } from '../../../domain/workflows/step-kinds.ts';
import type { JournalEntry } from '../../../domain/workflows/workflows-model.ts';
import { copyOfPlain } from '../../../wire/encoding/plain.ts';
import { receivedValue } from '../../../wire/encoding/json-text.ts';
import type { CachedValues, WorkflowPage } from '../../../wire/messages/workflows.ts';
import type { Clock } from '../../../ports.ts';
import type { KeptAssignment } from '../../../wire/messages/residents.ts';
import type { Resumption } from '../../../wire/messages/work.ts';
import { Timeout } from '../../messaging/timeout.ts';
import type { SavedValue } from './workflow-attempt.ts';
import { marksAfter } from '../../../wire/encoding/marked-text.ts';

/** Memory of a record without its value. */
const RECORD_BYTES = 300;
/** Memory of a resident's entry and assignment, without its records and payload. */
const RESIDENT_BYTES = 1_000;

/** What a parked handler keeps for each record, beside a copy of its value. */
const OPERATION_BYTES = 1_500;
/** The memory of a handler's own variables is unknown, so their number is limited too. */
export const PARKED_MAX = 1_000;

/** One saved value. Users' code never gets its objects, only copies. */
export class SavedRecord {
  readonly name: string;
  readonly kind: string | undefined;
  readonly journal: JournalEntry | undefined;
  readonly tookMs: number | undefined;
  readonly at: number | undefined;
  readonly bytes: number;
  readonly marks: string | undefined;
  /** The stored form. A step's is dropped once it is parsed, since nothing compares it with a later one. */
  stored: unknown;
  #parsed: unknown;

  /** `parsed`: what parsing the value would give, if nothing else refers to it. */
  constructor({ name, value, kind, journal, tookMs, at }: WorkflowPage['saved'][number], parsed?: unknown) {
    this.name = name;
    this.kind = kind;
    this.journal = journal;
    this.tookMs = tookMs;
    this.at = at;
    this.bytes = valueBytes(value);
    this.marks = marksAfter(value);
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

  get marks(): string | undefined {
    return this.#record.marks;
  }

  get tookMs(): number | undefined {
    return this.#record.tookMs;
  }

  get at(): number | undefined {
    return this.#record.at;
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

interface Resident {
  readonly assignment: KeptAssignment;
  /** The ledger format under which it was assigned. A later one may add fields to assignments. */
  readonly format: number;
  /** A sweep has passed since it suspended, so the next one evicts it. */
  isIdle: boolean;
}

interface Entry extends Omit<CachedValues, 'count'> {
  readonly records: SavedRecords;
  resident?: Resident | undefined;
  parked?: Parked | undefined;
}

/** An attempt that has suspended, and whose handler is alive. Only the first call of either function has an effect. */
export interface Parked {
  /** Memory of its payload and messages. */
  readonly inputBytes: number;
  /** Lets the handler go on in this attempt, and returns true, or else drops it. */
  resumeIn(next: object): boolean;
  drop(): void;
}

export class SavedCache {
  readonly bytesMax: number;
  /** By task id, least recently used first. */
  readonly #entries = new Map<string, Entry>();
  /** The ids of the entries with a parked handler, oldest first. */
  readonly #parked = new Set<string>();
  readonly #nextSweep: Timeout;
  #bytes = 0;
  #isStopped = false;

  constructor(bytesMax: number, clock: Clock) {
    this.bytesMax = bytesMax;
    this.#nextSweep = new Timeout(clock);
  }

  /** The assignment of the attempt that this one follows, if the instance has been resident since. */
  assignmentBefore({ id, attempt, previousToken }: Resumption, format: number): KeptAssignment | undefined {
    const entry = this.#entries.get(id);
    const isPrevious = entry?.attempt === attempt - 1 && entry.attemptToken === previousToken;
    return isPrevious && entry.resident?.format === format ? entry.resident.assignment : undefined;
  }

  /** Takes the parked handler out of the task's entry. It fits only if `take` then returns the records. */
  takeParked(id: string): Parked | undefined {
    const entry = this.#parked.delete(id) ? this.#entries.get(id) : undefined;
    if (entry === undefined) return undefined;
    const { parked } = entry;
    this.#bytes -= memoryBytesOf(entry) - entry.records.memoryBytes;
    entry.parked = undefined;
    return parked;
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
    this.#remove(id);
    this.#entries.set(id, entry);
    this.#bytes += memoryBytesOf(entry);
    if (entry.parked !== undefined) this.#parked.add(id);
    if (this.#isStopped || memoryBytesOf(entry) > this.bytesMax) this.takeParked(id)?.drop();
    if (!isWorthKeeping(entry) || memoryBytesOf(entry) > this.bytesMax) {
      this.#remove(id);
      return;
    }
    if (this.#parked.size > PARKED_MAX) this.takeParked(this.#parked.values().next().value ?? id)?.drop();
    if (entry.resident !== undefined) this.#sweepLater();
    if (this.#bytes <= this.bytesMax) return;
    for (const oldest of this.#entries.keys()) {
      this.#remove(oldest);
      if (this.#bytes <= this.bytesMax) return;
    }
  }

  stop(): void {
    this.#isStopped = true;
    this.#nextSweep.clear();
    for (const id of this.#parked) this.takeParked(id)?.drop();
  }

  #sweepLater(): void {
    if (!this.#nextSweep.isSet && !this.#isStopped) this.#nextSweep.set(RESIDENT_MS, () => this.#sweep());
  }

  /** An instance stays for one to two times `RESIDENT_MS`, so it is nearly always here while the leader expects that. */
  #sweep(): void {
    for (const [id, entry] of this.#entries) {
      if (entry.resident === undefined) continue;
      if (entry.resident.isIdle) this.#evict(id, entry);
      else {
        entry.resident.isIdle = true;
        this.#sweepLater();
      }
    }
  }

  /** A large state stays cached without its assignment. */
  #evict(id: string, entry: Entry): void {
    this.#bytes -= memoryBytesOf(entry) - entry.records.memoryBytes;
    entry.resident = undefined;
    if (!isWorthKeeping(entry)) this.#remove(id);
  }

  #remove(id: string): Entry | undefined {
    const entry = this.#entries.get(id);
    if (entry === undefined) return undefined;
    this.takeParked(id)?.drop();
    this.#entries.delete(id);
    this.#bytes -= memoryBytesOf(entry);
    return entry;
  }
}

function isWorthKeeping({ records, resident }: Entry): boolean {
  return resident !== undefined || isWorthCaching(records.byName.size, records.bytes);
}

function memoryBytesOf({ records, resident, parked }: Entry): number {
  return (
    records.memoryBytes +
    (parked === undefined ? 0 : parked.inputBytes + records.bytes + OPERATION_BYTES * records.byName.size) +
    (resident === undefined ? 0 : RESIDENT_BYTES + valueBytes(resident.assignment.payload))
  );
}
