/**
 * Cuts a dump into the chunks of a restore, so that no chunk keeps the server busy for long.
 *
 * From 2.15 on, nats-server decodes a whole S2 frame and stores its messages, with a sync for each, before it reads the next chunk. It
 * ends a restore that has read no chunk for five seconds (`processStreamRestore` in server/jetstream_api.go). Its own frames hold 1 MiB,
 * which can be thousands of messages, so smaller chunks alone would not help. A frame with many messages is therefore replaced by several
 * uncompressed ones. Every other frame is sent as it is.
 */
import { blockDecoder, bytesOfFrame, framesOf, splitFrame } from './s2.ts';
import { entryScanner } from './stream-dump.ts';

/** Storing this many takes less than five seconds while a sync takes less than 150 ms. */
export const FRAME_MESSAGES_MAX = 32;
const SERVER_FRAME_BYTES = 1024 ** 2;

export interface UploadChunk {
  readonly data: Buffer;
  /** How many messages, at most, the server stores once it has this chunk. */
  readonly messages: number;
  /** How much of the file has been read. */
  readonly fileBytes: number;
}

/** Returns a function that takes the sizes of a stream's messages in order, and says whether a frame could have too many of the latest. */
export function densityGauge(): (bytes: number) => boolean {
  const latest: number[] = [];
  let sum = 0;
  return (bytes) => {
    sum += bytes;
    if (latest.push(bytes) <= FRAME_MESSAGES_MAX) return false;
    sum -= latest.shift() ?? 0;
    return sum < SERVER_FRAME_BYTES;
  };
}

/** No chunk has parts of two frames. Only a list of messages that may be dense is decoded, since that is slow. Throws `DamagedDump`. */
export async function* chunksOf(
  path: string,
  mayBeDense: boolean,
  chunkBytesMax: number,
): AsyncGenerator<UploadChunk, void> {
  for await (const { data, messages, fileBytes } of smallFramesOf(path, mayBeDense)) {
    const size = Math.ceil(data.length / Math.ceil(data.length / chunkBytesMax));
    for (let from = 0; from < data.length; from += size) {
      const isLast = from + size >= data.length;
      yield { data: data.subarray(from, from + size), messages: isLast ? messages : 0, fileBytes };
    }
  }
}

async function* smallFramesOf(path: string, mayBeDense: boolean): AsyncGenerator<UploadChunk, void> {
  const decode = blockDecoder();
  const entryEndsIn = entryScanner();
  let fileBytes = 0;
  for await (const frame of framesOf(path)) {
    const whole = bytesOfFrame(frame);
    fileBytes += whole.length;
    const block = mayBeDense ? decode(frame) : null;
    const ends = block === null ? [] : entryEndsIn(block);
    if (block === null || ends.length <= FRAME_MESSAGES_MAX) {
      yield { data: whole, messages: mayBeDense ? ends.length : FRAME_MESSAGES_MAX, fileBytes };
      continue;
    }
    const cuts = ends.slice(0, -1).filter((_, index) => (index + 1) % FRAME_MESSAGES_MAX === 0);
    let left = ends.length;
    for (const data of splitFrame(frame, block, cuts)) {
      yield { data, messages: Math.min(left, FRAME_MESSAGES_MAX), fileBytes };
      left -= FRAME_MESSAGES_MAX;
    }
  }
}
