/**
 * Reads the messages in a stream's dump, as nats-server sends it for a backup. There are two formats, both compressed with S2:
 *
 * - From 2.15 on, a list of messages with an end marker (server/stream_backup.go). The server reads the stream while it is in use, and
 *   silently leaves out what is purged meanwhile. So only the dump itself says what a backup holds.
 * - Before, a tar file of the stream's folder (server/filestore.go). Its blocks may also have messages that were purged before the
 *   backup, or stored after it began.
 */
import { ReadableStream } from 'node:stream/web';
import { createTarDecoder } from 'modern-tar';
import { errorMessage } from '../../lib/error-message.ts';
import { blocksOf, DamagedDump, varintAt } from './s2.ts';

export type DumpFormat = 'messages' | 'tar';

export interface DumpedMessage {
  readonly sequence: number;
  readonly subject: string;
  /** Valid only until the next message is requested. Null: the earlier message with this sequence was deleted. */
  readonly data: Buffer | null;
}

const MAGIC = 'NATSARC1';
const ENTRY_NUMBERS = 5;
/** Twice the largest message that a server can be configured to take. */
const FIELD_BYTES_MAX = 128 * 1024 ** 2;

/** Throws `DamagedDump`. */
export async function formatOf(path: string): Promise<DumpFormat> {
  const bytes = new ByteReader(blocksOf(path));
  try {
    return (await bytes.take(MAGIC.length)).toString('latin1') === MAGIC ? 'messages' : 'tar';
  } finally {
    await bytes.close();
  }
}

/** The messages from the sequence `first` on, in order. Throws `DamagedDump`, also if the dump's end is missing. */
export async function* messagesOf(path: string, first: number): AsyncGenerator<DumpedMessage, void> {
  const read = (await formatOf(path)) === 'messages' ? listedMessages : messagesInTar;
  for await (const message of read(path)) if (message.sequence >= first) yield message;
}

/** An entry has five numbers, a name, headers and data. Those without a sequence describe the stream and its consumers. */
async function* listedMessages(path: string): AsyncGenerator<DumpedMessage, void> {
  const bytes = new ByteReader(blocksOf(path));
  try {
    await bytes.take(MAGIC.length);
    for (;;) {
      const [nameBytes = 0, , sequence = 0, headerBytes = 0, dataBytes = 0] =
        await bytes.varints(ENTRY_NUMBERS);
      if (nameBytes === 0 && sequence === 0) return;
      const entry = await bytes.take(nameBytes + headerBytes + dataBytes);
      const subject = entry.toString('utf8', 0, nameBytes);
      if (sequence > 0) yield { sequence, subject, data: entry.subarray(nameBytes + headerBytes) };
    }
  } finally {
    await bytes.close();
  }
}

/** Returns a function that takes the blocks of a list of messages in order, and says at which offsets of each an entry ends. */
export function entryScanner(): (block: Buffer) => number[] {
  /** The bytes before the next entry. The first ones are the dump's magic, which counts as an entry. */
  let left = MAGIC.length;
  const numbers: number[] = [];
  let [value, weight] = [0, 1];
  return (block) => {
    const ends: number[] = [];
    for (let at = 0; at < block.length;) {
      if (left > 0) {
        const skipped = Math.min(left, block.length - at);
        at += skipped;
        left -= skipped;
        if (left === 0) ends.push(at);
        continue;
      }
      // A number may span two blocks, so it is read byte by byte.
      const byte = block.readUInt8(at++);
      value += (byte & 0x7f) * weight;
      weight *= 128;
      if (byte >= 0x80) continue;
      numbers.push(value);
      [value, weight] = [0, 1];
      if (numbers.length < ENTRY_NUMBERS) continue;
      const [nameBytes = 0, , , headerBytes = 0, dataBytes = 0] = numbers.splice(0);
      left = nameBytes + headerBytes + dataBytes;
    }
    return ends;
  };
}

async function* messagesInTar(path: string): AsyncGenerator<DumpedMessage, void> {
  for await (const [name, file] of filesInTar(path)) {
    if (name === 'errors.txt') throw new DamagedDump(`has the server's error: ${file.toString()}`);
    if (/^msgs\/\d+\.blk$/.test(name)) yield* messagesInBlock(file);
  }
}

async function* filesInTar(path: string): AsyncGenerator<readonly [name: string, file: Buffer], void> {
  // The decoder keeps a block while the next one is read.
  async function* copies(): AsyncGenerator<Buffer, void> {
    for await (const block of blocksOf(path)) yield Buffer.from(block);
  }
  try {
    for await (const { header, body } of ReadableStream.from(copies()).pipeThrough(
      createTarDecoder({ strict: true }),
    )) {
      if (header.size > FIELD_BYTES_MAX) throw new DamagedDump('has an invalid length');
      const parts: Uint8Array[] = [];
      for await (const part of body) parts.push(part);
      yield [header.name, Buffer.concat(parts)];
    }
  } catch (error) {
    if (error instanceof DamagedDump || (error as NodeJS.ErrnoException).syscall !== undefined) throw error;
    throw new DamagedDump(`is cut off or is no tar file (${errorMessage(error)})`, { cause: error });
  }
}

/** A record has its length (4 bytes), sequence (8), time (8) and the length of its subject (2), and ends with a checksum (8). */
const record = { head: 22, tail: 8, hasHeaders: 2 ** 31, isErased: 0x80, isTombstone: 0x40 } as const;

function* messagesInBlock(block: Buffer): Generator<DumpedMessage, void> {
  for (let at = 0; at < block.length;) {
    const word = at + record.head <= block.length ? block.readUInt32LE(at) : 0;
    const end = at + (word % record.hasHeaders);
    if (end < at + record.head + record.tail || end > block.length)
      throw new DamagedDump('has a block with a broken record');
    const sequence = block.readUIntLE(at + 4, 6);
    const flags = block.readUInt8(at + 11);
    const subjectEnd = at + record.head + block.readUInt16LE(at + 20);
    const subject = block.toString('utf8', at + record.head, subjectEnd);
    if ((flags & record.isTombstone) !== 0) yield { sequence, subject, data: null };
    else if ((flags & record.isErased) === 0 && sequence > 0) {
      const hasHeaders = word >= record.hasHeaders && subjectEnd + 4 <= end;
      const from = hasHeaders ? subjectEnd + 4 + block.readUInt32LE(subjectEnd) : subjectEnd;
      yield { sequence, subject, data: block.subarray(from, end - record.tail) };
    }
    at = end;
  }
}

/** Reads fields that may span blocks. What it returns is valid until its next call. */
class ByteReader {
  readonly #blocks: AsyncGenerator<Buffer, void>;
  #rest: Buffer = Buffer.alloc(0);
  #joined = Buffer.alloc(0);

  constructor(blocks: AsyncGenerator<Buffer, void>) {
    this.#blocks = blocks;
  }

  async take(length: number): Promise<Buffer> {
    if (!(length >= 0 && length <= FIELD_BYTES_MAX)) throw new DamagedDump('has an invalid length');
    if (length <= this.#rest.length) return this.#advance(length);
    if (this.#joined.length < length) this.#joined = Buffer.allocUnsafeSlow(length);
    for (let filled = 0; ;) {
      filled += this.#advance(length - filled).copy(this.#joined, filled);
      if (filled === length) return this.#joined.subarray(0, length);
      const { value } = await this.#blocks.next();
      if (value === undefined) throw new DamagedDump('is cut off');
      this.#rest = value;
    }
  }

  async varints(count: number): Promise<number[]> {
    const values: number[] = [];
    while (values.length < count) {
      let found = varintAt(this.#rest, 0);
      if (found !== null) this.#advance(found.end);
      for (const bytes: number[] = []; found === null; found = varintAt(Uint8Array.from(bytes), 0)) {
        if (bytes.length === 10) throw new DamagedDump('has an invalid number');
        bytes.push((await this.take(1)).readUInt8(0));
      }
      values.push(found.value);
    }
    return values;
  }

  async close(): Promise<void> {
    await this.#blocks.return();
  }

  #advance(length: number): Buffer {
    const taken = this.#rest.subarray(0, length);
    this.#rest = this.#rest.subarray(taken.length);
    return taken;
  }
}
