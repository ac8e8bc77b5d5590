/**
 * Receives large values in parts, and writes them to the value stream. An upload is soft state of one term: it reaches the ledger only
 * with the submit or report that names it, after the stream has acknowledged all of it.
 */
import { invalid, problem, type Problem } from '../../../domain/base/errors.ts';
import { LARGE_VALUE_HINT } from '../../../domain/base/value-bytes.ts';
import { PREVIEW_LENGTH } from '../../../domain/values/references.ts';
import {
  lackOfCapacity,
  capacityForUse,
  streamShares,
  type StreamWriter,
} from '../../../domain/values/stream-capacity.ts';
import { firstCharacters } from '../../../lib/cut-text.ts';
import { sumOf } from '../../../lib/sum.ts';
import type { Incoming, Unavailable } from '../../../ports.ts';
import type { Coroutine } from '../../../coroutine.ts';
import { OVERFLOW_BYTES_MIN, type UploadMessage, type UploadReply } from '../../../wire/messages/values.ts';
import { partBytesWithin } from '../../values/transfer.ts';
import { unusable, type StreamKeeper, type ValuesLeader } from './stream-keeper.ts';
import type { Lease } from './stream-writes.ts';
import { bytesInEntry } from '../../../domain/base/sizes.ts';
import { uploadedValue, type Reference, type UploadedValue } from '../../../domain/base/stored-value.ts';
import { jsonHashes, uploadedTexts } from '../requests/uploaded-texts.ts';
import { UploadHash } from './upload-hash.ts';

export interface Uploader {
  readonly role: 'client' | 'agent';
  /** The agent's id, or the client's name. Empty for a client without one, whose uploads only their random ids protect. */
  readonly name: string;
  /** It uploads a result that frees the stream: see `freesStream`. */
  readonly isEnding?: boolean;
}

interface Upload {
  readonly role: Uploader['role'];
  readonly stream: string;
  readonly bytes: number;
  readonly hash: UploadHash;
  readonly records: Reference[];
  /** Ends at its first use. A retry may come after a seal, and must then upload the value again. */
  readonly lease: Lease;
  received: number;
  /** Received, and not yet acknowledged by the stream. */
  pending: Buffer;
  preview: string;
  /** Only if `uploadedTexts` is to have its text: the parts so far. */
  readonly parts: Buffer[] | null;
  /** The requests that wait for the write in flight. */
  readonly waiting: Incoming[];
  /** Set once all of it is stored. */
  value: UploadedValue | null;
  /** The state counts its bytes, or is about to. */
  isRecorded: boolean;
  expiresAt: number;
}

/** Unfinished uploads of clients, and as many of agents. Each holds at most a record and a part. */
const UNFINISHED_MAX = 64;
const UPLOADS_MAX = 10_000;
/** The texts that all uploads keep in memory. */
const TEXTS_BYTES_MAX = 67_108_864;
const WAITING_MAX = 4;
/** How long an upload is kept without a part, or after its use, for a retry. */
const IDLE_MS = 15_000;
/** How long a finished upload waits for its submit, which may have other values to upload first. */
const UNUSED_MS = 300_000;
const NOTHING = Buffer.alloc(0);
const busy = problem('LIMIT_REACHED', 'too many large values are being uploaded; retry later');

export class Uploads {
  readonly #leader: ValuesLeader;
  readonly #keeper: StreamKeeper;
  readonly #uploads = new Map<string, Upload>();
  readonly #wanted = new Set<number>();

  constructor(leader: ValuesLeader, keeper: StreamKeeper) {
    this.#leader = leader;
    this.#keeper = keeper;
  }

  /** The largest value that could be uploaded, as far as the leader knows the stream. */
  get valueBytesMax(): number {
    return Math.min(this.#listableBytesMax, streamShares.value * (this.#keeper.facts?.bytesMax ?? Infinity));
  }

  /** The finished upload that a submit or report names, or null. */
  take(from: Uploader, id: string): UploadedValue | null {
    const upload = this.#find(keyOf(from, id));
    if (upload === undefined || upload.value === null) return null;
    upload.lease.end();
    upload.isRecorded = true;
    upload.expiresAt = this.#now + IDLE_MS;
    return upload.value;
  }

  /** Whether `takeWanted` has anything to return. */
  get isCapacityWanted(): boolean {
    return this.#wanted.size > 0;
  }

  /** For the values that were refused since the last call, the live bytes at which each would fit. Ended tasks are evicted for them. */
  takeWanted(): number[] {
    const wanted = [...this.#wanted];
    this.#wanted.clear();
    return wanted;
  }

  /** An upload has no timer, so its lease lasts until it is found to have expired. */
  forgetExpired(): void {
    for (const key of this.#uploads.keys()) this.#find(key);
  }

  /** `held` is the same value, if the sender's task has it already. */
  receive(from: Uploader, body: UploadMessage, message: Incoming, held: UploadedValue | null = null): void {
    const { requestQueue } = this.#leader;
    const key = keyOf(from, body.upload);
    const tooLarge = this.#refusalOfSize(from, body);
    if (tooLarge !== null) {
      requestQueue.refuseAsLeader(message, tooLarge);
      return;
    }
    this.#keeper.open((closed) => {
      const refusal = closed ?? (this.#find(key) === undefined ? this.#begin(key, from, body, held) : null);
      const upload = this.#uploads.get(key);
      if (refusal !== null || upload === undefined) requestQueue.refuseAsLeader(message, refusal ?? busy);
      else this.#add(upload, body, message);
    });
  }

  get #now(): number {
    return this.#leader.options.clock.now();
  }

  /** The limit that the settings give. A value's references must fit into one entry. */
  get #listableBytesMax(): number {
    const { valueBytesMax, payloadBytesMax, entryBytesMax } = this.#leader.options.settings;
    const listable = Math.floor(entryBytesMax / 2 / bytesInEntry.reference) * this.#keeper.recordBytes;
    return Math.min(Math.max(valueBytesMax, payloadBytesMax), listable);
  }

  get #partBytes(): number {
    const { settings, bus } = this.#leader.options;
    const fitting = partBytesWithin(Math.min(settings.entryBytesMax, bus.payloadBytesMax));
    return Math.min(this.#keeper.recordBytes, fitting);
  }

  /** Forgets an upload that has expired, or that the seal or a loss has overtaken. */
  #find(key: string): Upload | undefined {
    const upload = this.#uploads.get(key);
    if (upload === undefined) return undefined;
    const sealed = this.#leader.state.valueStream?.sealed ?? Infinity;
    const isOver = upload.expiresAt <= this.#now || (upload.records[0]?.sequence ?? Infinity) <= sealed;
    if (!isOver && !upload.lease.isRevoked) return upload;
    upload.lease.end();
    this.#uploads.delete(key);
    return undefined;
  }

  #current(): Upload[] {
    return [...this.#uploads.keys()].flatMap((key) => this.#find(key) ?? []);
  }

  #refusalOfSize({ role }: Uploader, { bytes, overflow }: UploadMessage): Problem | null {
    const { valueBytesMax, payloadBytesMax } = this.#leader.options.settings;
    const isOverflow =
      overflow !== undefined && bytes >= OVERFLOW_BYTES_MIN && valueBytesMax > payloadBytesMax;
    if (role === 'client' && bytes <= payloadBytesMax && !isOverflow)
      return invalid([
        { field: 'bytes', message: `must be above ${payloadBytesMax}: send a smaller value itself` },
      ]);
    const bytesMax = this.#listableBytesMax;
    if (bytes <= bytesMax) return null;
    return problem(
      'TOO_LARGE',
      `the value has ${bytes} bytes; the limit is ${bytesMax}; ${LARGE_VALUE_HINT}`,
    );
  }

  #begin(
    key: string,
    from: Uploader,
    { bytes, overflow }: UploadMessage,
    held: UploadedValue | null,
  ): Problem | null {
    const { facts } = this.#keeper;
    const keepsText = overflow === 'keyed' && bytes <= this.#leader.options.settings.payloadBytesMax;
    if (
      keepsText &&
      sumOf(this.#current(), (each) => (each.parts === null ? 0 : each.bytes)) > TEXTS_BYTES_MAX
    )
      return busy;
    if (this.#uploads.size >= UPLOADS_MAX) this.forgetExpired();
    const refusal = held === null ? this.#refusalOfCapacity(from, bytes) : null;
    if (refusal !== null || facts === null || this.#uploads.size >= UPLOADS_MAX) return refusal ?? busy;
    this.#uploads.set(key, {
      role: from.role,
      stream: facts.id,
      bytes,
      hash: new UploadHash(),
      records: [...(held?.records ?? [])],
      lease: this.#keeper.writes.lease(held?.records[0]?.sequence),
      received: held?.bytes ?? 0,
      pending: NOTHING,
      preview: '',
      parts: keepsText ? [] : null,
      waiting: [],
      value: held,
      isRecorded: held !== null,
      expiresAt: this.#now + (held === null ? IDLE_MS : UNUSED_MS),
    });
    return null;
  }

  /** Whether agents could upload this many bytes now. If the stream's size is unknown, only an upload can tell. */
  hasCapacityForResult(bytes: number, isEnding: boolean): boolean {
    return this.#refusalOfFull(writerOf({ role: 'agent', isEnding }), bytes) === null;
  }

  #refusalOfCapacity(from: Uploader, bytes: number): Problem | null {
    const { role } = from;
    const { facts } = this.#keeper;
    const peers = this.#current().filter((each) => each.value === null && each.role === role);
    if (facts === null || peers.length >= UNFINISHED_MAX) return busy;
    const bytesMax = Math.floor(streamShares.value * facts.bytesMax);
    if (bytes > bytesMax)
      return problem(
        'TOO_LARGE',
        `the value has ${bytes} bytes; the limit is ${bytesMax}, a fifth of the value stream; enlarge the stream`,
      );
    // A write may take many seconds to fail, and one at a time is enough to find out when the stream works again.
    const { writeFault } = this.#keeper;
    if (writeFault !== null && peers.some(({ waiting }) => waiting.length > 0))
      return this.#refusalOfWrite(role, writeFault);
    const full = this.#refusalOfFull(writerOf(from), bytes);
    // An agent does not wait in its slot for a stream that is full.
    return full !== null && role === 'agent' ? { ...full, isLasting: true } : full;
  }

  /** An agent does not wait in its slot for a stream that keeps failing. */
  #refusalOfWrite(role: Uploader['role'], failure: Unavailable): Problem {
    const isLasting = role === 'agent' && this.#keeper.writeFault !== null;
    return { ...unusable(failure), ...(isLasting && { isLasting }) };
  }

  #refusalOfFull(writer: StreamWriter, bytes: number): Problem | null {
    const why = this.#lackOfCapacity(writer, bytes);
    if (why === null) return null;
    this.#keeper.foundFull(why);
    return problem('LIMIT_REACHED', `the value stream ${why}`);
  }

  /**
   * The uploads that the ledger does not know yet count as if it did. But nothing is dropped for an unfinished one, which may never
   * arrive. A finished one counts, since its request may be waiting for the refused value.
   */
  #lackOfCapacity(writer: StreamWriter, bytes: number): string | null {
    const { load } = this.#keeper;
    if (load === null) return null;
    const unrecorded = this.#current().filter(({ isRecorded }) => !isRecorded);
    const promised = {
      bytes: load.bytes + sumOf(unrecorded, (each) => each.bytes - each.received + each.pending.length),
      liveBytes: load.liveBytes + sumOf(unrecorded, (each) => each.bytes),
    };
    const finished = sumOf(unrecorded, (each) => each.value?.bytes ?? 0);
    const excess = bytes + finished - capacityForUse(writer, load).live;
    if (excess > 0 && this.#wanted.size < UNFINISHED_MAX) this.#wanted.add(load.liveBytes - excess);
    return lackOfCapacity(writer, { ...load, ...promised }, bytes);
  }

  #add(upload: Upload, { bytes, offset = 0, data = '' }: UploadMessage, message: Incoming): void {
    const { requestQueue } = this.#leader;
    const part = Buffer.from(data, 'base64');
    const wrong = this.#wrongWith(upload, { bytes, offset, data }, part);
    if (wrong !== null || upload.waiting.length >= WAITING_MAX) {
      requestQueue.refuse(message, wrong ?? busy);
      return;
    }
    if (upload.value === null) upload.expiresAt = this.#now + IDLE_MS;
    if (upload.waiting.push(message) > 1) return;
    if (offset === upload.received && upload.pending.length < this.#keeper.recordBytes) {
      upload.hash.update(part);
      upload.parts?.push(part);
      upload.received += part.length;
      upload.pending = upload.pending.length === 0 ? part : Buffer.concat([upload.pending, part]);
    }
    this.#keeper.run(this.#flush(upload), (failed) => {
      const reply: UploadReply = { received: upload.received, partBytes: this.#partBytes };
      for (const each of upload.waiting.splice(0)) {
        if (failed === undefined) requestQueue.answer(each, reply);
        else requestQueue.refuse(each, this.#refusalOfWrite(upload.role, failed));
      }
    });
  }

  #wrongWith(
    upload: Upload,
    sent: { bytes: number; offset: number; data: string },
    part: Buffer,
  ): Problem | null {
    const wrong = (field: string, message: string): Problem => invalid([{ field, message }]);
    if (sent.bytes !== upload.bytes)
      return wrong('bytes', `must be ${upload.bytes}, as when the upload began`);
    // The decoder skips what is not base64.
    if (part.length !== Buffer.byteLength(sent.data, 'base64')) return wrong('data', 'must be base64');
    if (sent.offset + part.length > upload.bytes) return wrong('data', 'goes beyond `bytes`');
    return null;
  }

  /** Writes every full record, and the last one. What a failed write leaves is written when the sender retries. */
  *#flush(upload: Upload): Coroutine<undefined> {
    const { recordBytes } = this.#keeper;
    const isWhole = upload.received === upload.bytes;
    while (upload.pending.length >= (isWhole ? 1 : recordBytes)) {
      const data = upload.pending.subarray(0, recordBytes);
      const record = yield* upload.lease.writeRecord(data);
      if (upload.records.length === 0)
        upload.preview = firstCharacters(data.toString('utf8', 0, 8 * PREVIEW_LENGTH), PREVIEW_LENGTH);
      upload.records.push(record);
      upload.pending = upload.pending.length === data.length ? NOTHING : upload.pending.subarray(data.length);
    }
    if (!isWhole || upload.value !== null) return;
    const { bytes, preview, stream, records } = upload;
    upload.value = uploadedValue({
      hash: upload.hash.whole(),
      bytes,
      preview,
      stream,
      records,
    });
    const jsonHash = upload.hash.ofJson();
    if (jsonHash !== undefined) jsonHashes.set(upload.value, jsonHash);
    if (upload.parts !== null)
      uploadedTexts.set(upload.value, Buffer.concat(upload.parts.splice(0)).toString());
    upload.expiresAt = this.#now + UNUSED_MS;
  }
}

function writerOf({ role, isEnding }: Omit<Uploader, 'name'>): StreamWriter {
  if (role === 'client') return 'payload';
  return isEnding === true ? 'ending' : 'result';
}

function keyOf({ role, name }: Uploader, id: string): string {
  return `${role} ${id} ${name}`;
}
