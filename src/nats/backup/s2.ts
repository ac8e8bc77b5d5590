/**
 * Decodes S2, the extension of Snappy with which nats-server compresses a stream's dump. No package on npm reads it: those for
 * Snappy lack its repeated offsets.
 *
 * A file is a series of frames: one byte of type, three of length, and a body. The body of a data frame has a checksum and one block,
 * compressed or not. Decoding skips the checksum, because the callers check what they read against SHA-256.
 */
import { open, type FileHandle } from 'node:fs/promises';
import crc32c from 'crc-32/crc32c.js';

/** The file is not what a server writes. */
export class DamagedDump extends Error {}

const HEAD_BYTES = 4;
const CHECKSUM_BYTES = 4;
const CHECKSUM_OFFSET = 0xa282ead8;
const BLOCK_BYTES_MAX = 4 * 1024 ** 2;
/** Enough of a frame to know the size of its block: a length has at most five bytes. */
const PREAMBLE_BYTES = HEAD_BYTES + CHECKSUM_BYTES + 5;
const frameTypes = { compressed: 0, plain: 1, firstSkippable: 0x80 } as const;
/** Below this length, a loop is faster than a call into the runtime. */
const LOOP_BYTES_MAX = 128;
const SHORT_BYTES = 16;

/** The decoded blocks of a file. A block is valid only until the next one is requested. Throws `DamagedDump`. */
export async function* blocksOf(path: string): AsyncGenerator<Buffer, void> {
  const decode = blockDecoder();
  for await (const frame of framesOf(path)) {
    const block = decode(frame);
    if (block !== null) yield block;
  }
}

/** Returns a function that gives a frame's block, which is valid until its next call, or null for a frame without data. */
export function blockDecoder(): (frame: Frame) => Buffer | null {
  const output = Buffer.allocUnsafeSlow(BLOCK_BYTES_MAX);
  return ({ type, body }) => {
    if (type === frameTypes.plain) return body.subarray(CHECKSUM_BYTES);
    if (type === frameTypes.compressed) return decodeBlock(body.subarray(CHECKSUM_BYTES), output);
    if (type < frameTypes.firstSkippable) throw new DamagedDump('has an unknown frame');
    return null;
  };
}

/** A copy of the frame as it is in its file. */
export function bytesOfFrame({ type, body }: Frame): Buffer {
  return frameOf(type, [body]);
}

/** Uncompressed frames with the same data as this one, whose decoded `block` is cut at these offsets. */
export function* splitFrame(
  { body }: Frame,
  block: Buffer,
  cuts: readonly number[],
): Generator<Buffer, void> {
  // New checksums must not hide damage that the server would have found by the old one.
  if (checksumOf(block) !== body.readUInt32LE(0))
    throw new DamagedDump('has a block that does not match its checksum');
  const checksum = Buffer.alloc(CHECKSUM_BYTES);
  for (const [index, from] of [0, ...cuts].entries()) {
    const part = block.subarray(from, cuts[index]);
    checksum.writeUInt32LE(checksumOf(part));
    yield frameOf(frameTypes.plain, [checksum, part]);
  }
}

/** The CRC-32C of a decoded block, rotated and offset. */
export function checksumOf(block: Uint8Array): number {
  const crc = crc32c.buf(block);
  return (((crc >>> 15) | (crc << 17)) + CHECKSUM_OFFSET) >>> 0;
}

function frameOf(type: number, body: readonly Buffer[]): Buffer {
  const frame = Buffer.concat([Uint8Array.of(type, 0, 0, 0), ...body]);
  frame.writeUIntLE(frame.length - HEAD_BYTES, 1, 3);
  return frame;
}

/** A frame is valid only until the next one is requested. Throws `DamagedDump`. */
export async function* framesOf(path: string): AsyncGenerator<Frame, void> {
  const file = await open(path);
  // Each read also takes the head of the next frame, and runs while the caller works on the frame before it.
  const newBuffer = (): Buffer => Buffer.allocUnsafeSlow(BLOCK_BYTES_MAX + PREAMBLE_BYTES + HEAD_BYTES);
  let [current, spare] = [newBuffer(), newBuffer()];
  let coming: Promise<Frame | null> | null = null;
  try {
    coming = readFrame(file, await readInto(file, spare, HEAD_BYTES), current);
    for (let frame = await coming; frame !== null; frame = await coming) {
      [current, spare] = [spare, current];
      coming = readFrame(file, frame.nextHead, current);
      // The failure is thrown when the frame is awaited.
      coming.catch(() => undefined);
      yield frame;
    }
  } finally {
    await coming?.catch(() => undefined);
    await file.close();
  }
}

interface Frame {
  readonly type: number;
  readonly body: Buffer;
  readonly nextHead: Buffer;
}

async function readFrame(file: FileHandle, head: Buffer, buffer: Buffer): Promise<Frame | null> {
  if (head.length === 0) return null;
  if (head.length < HEAD_BYTES) throw new DamagedDump('is cut off');
  const [type, length] = [head.readUInt8(0), head.readUIntLE(1, 3)];
  if (length + HEAD_BYTES > buffer.length) throw new DamagedDump('has an oversized frame');
  const read = await readInto(file, buffer, length + HEAD_BYTES);
  if (read.length < length) throw new DamagedDump('is cut off');
  return { type, body: read.subarray(0, length), nextHead: read.subarray(length) };
}

/** Shorter than `length` only at the end of the file. */
async function readInto(file: FileHandle, buffer: Buffer, length: number): Promise<Buffer> {
  let filled = 0;
  while (filled < length) {
    const { bytesRead } = await file.read(buffer, filled, length - filled);
    if (bytesRead === 0) break;
    filled += bytesRead;
  }
  return buffer.subarray(0, filled);
}

/** An unsigned integer with seven bits in each byte, lowest first. Null if it does not end within `data`. */
export function varintAt(data: Uint8Array, from: number): { value: number; end: number } | null {
  let value = 0;
  for (let at = from, weight = 1; at < data.length; at += 1, weight *= 128) {
    const byte = data[at] ?? 0;
    value += (byte & 0x7f) * weight;
    if (byte < 0x80) return { value, end: at + 1 };
  }
  return null;
}

/**
 * A block is its decoded length, then elements. The low two bits of an element's first byte say whether it is a literal, or a copy of
 * earlier output with an offset of one, two or four bytes. A one-byte offset of zero repeats the previous offset, with a longer length.
 */
export function decodeBlock(block: Buffer, output: Buffer): Buffer {
  const size = varintAt(block, 0);
  if (size === null || size.value > output.length) throw damagedBlock();
  const input = new DataView(block.buffer, block.byteOffset, block.length);
  const decoded = new DataView(output.buffer, output.byteOffset, size.value);
  try {
    if (decodeElements(input, size.end, decoded) === size.value) return output.subarray(0, size.value);
  } catch (error) {
    // The views check every access, so a length or offset that leaves them ends here.
    if (!(error instanceof RangeError)) throw error;
  }
  throw damagedBlock();
}

function damagedBlock(): DamagedDump {
  return new DamagedDump('has a block that cannot be decompressed');
}

/** Returns the number of bytes written. This loop takes most of the time of a verification. */
function decodeElements(input: DataView, start: number, output: DataView): number {
  const [inputEnd, outputEnd] = [input.byteLength, output.byteLength];
  let at = start;
  let written = 0;
  let offset = 0;
  while (at < inputEnd) {
    const tag = input.getUint8(at++);
    const kind = tag & 3;
    let length = (tag >> 2) + 1;
    if (kind === 0) {
      if (length > 60) {
        const bytes = length - 60;
        length = numberAt(input, at, bytes) + 1;
        at += bytes;
      }
      if (
        length <= LOOP_BYTES_MAX &&
        at + length + SHORT_BYTES <= inputEnd &&
        written + length + SHORT_BYTES <= outputEnd
      )
        for (let i = 0; i < length; i += SHORT_BYTES) copyShort(input, at + i, output, written + i);
      else bytesOf(output).set(bytesOf(input).subarray(at, at + length), written);
      at += length;
      written += length;
      continue;
    }
    if (kind === 1) {
      const near = ((tag & 0xe0) << 3) | input.getUint8(at++);
      length = ((tag >> 2) & 7) + 4;
      if (near !== 0) offset = near;
      else if (length > 8) {
        const bytes = length - 8;
        length = numberAt(input, at, bytes) + (bytes === 1 ? 8 : bytes === 2 ? 260 : 65_540);
        at += bytes;
      }
    } else {
      offset = kind === 2 ? input.getUint16(at, true) : input.getUint32(at, true);
      at += kind === 2 ? 2 : 4;
    }
    if (offset === 0 || offset > written || written + length > outputEnd) throw damagedBlock();
    if (length <= LOOP_BYTES_MAX && offset >= SHORT_BYTES && written + length + SHORT_BYTES <= outputEnd)
      for (let to = written; to < written + length; to += SHORT_BYTES)
        copyShort(output, to - offset, output, to);
    else copyEarlier(output, written, offset, length);
    written += length;
  }
  if (at > inputEnd) throw damagedBlock();
  return written;
}

/** Always copies `SHORT_BYTES`, which is faster than an exact length. The next element overwrites the surplus. */
function copyShort(source: DataView, from: number, target: DataView, to: number): void {
  target.setInt32(to, source.getInt32(from, true), true);
  target.setInt32(to + 4, source.getInt32(from + 4, true), true);
  target.setInt32(to + 8, source.getInt32(from + 8, true), true);
  target.setInt32(to + 12, source.getInt32(from + 12, true), true);
}

/** A copy that is longer than its offset repeats the bytes that it has just written. */
function copyEarlier(output: DataView, to: number, offset: number, length: number): void {
  const from = to - offset;
  if (length <= LOOP_BYTES_MAX)
    for (let i = 0; i < length; i += 1) output.setUint8(to + i, output.getUint8(from + i));
  else
    for (let done = 0; done < length; done += offset + done)
      bytesOf(output).copyWithin(to + done, from, from + Math.min(offset + done, length - done));
}

/** An unsigned integer, lowest byte first. */
function numberAt(view: DataView, at: number, bytes: number): number {
  let value = 0;
  for (let i = bytes - 1; i >= 0; i -= 1) value = value * 256 + view.getUint8(at + i);
  return value;
}

function bytesOf({ buffer, byteOffset, byteLength }: DataView): Uint8Array {
  return new Uint8Array(buffer, byteOffset, byteLength);
}

/** Returns a function that takes the pieces of a file in order, and says how many decoded bytes they stand for so far. */
export function decodedSizeCounter(): (piece: Uint8Array) => number {
  let total = 0;
  let skipped = 0;
  let rest: Uint8Array = new Uint8Array(0);
  return (piece) => {
    const joined = rest.length === 0 ? piece : Buffer.concat([rest, piece]);
    const data = Buffer.from(joined.buffer, joined.byteOffset, joined.length);
    let at = skipped;
    while (at + PREAMBLE_BYTES <= data.length) {
      const length = data.readUIntLE(at + 1, 3);
      if (data[at] === frameTypes.plain) total += length - CHECKSUM_BYTES;
      if (data[at] === frameTypes.compressed)
        total += varintAt(data, at + HEAD_BYTES + CHECKSUM_BYTES)?.value ?? 0;
      at += HEAD_BYTES + length;
    }
    skipped = Math.max(0, at - data.length);
    rest = data.subarray(at);
    return total;
  };
}
