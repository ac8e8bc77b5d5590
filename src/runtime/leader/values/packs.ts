/**
 * Writes the bytes of many tasks into few messages. A pack ends with a line that lists its tasks, so that compaction finds them without a
 * scan of the state.
 */
import type { TaskId } from '../../../domain/base/ids.ts';
import type { Reference } from '../../../domain/base/stored-value.ts';
import { inLanes, type Coroutine } from '../../../coroutine.ts';
import { digestOf } from '../../../wire/encoding/digest.ts';
import type { RecordWriter } from './stream-writes.ts';

interface OpenPack {
  readonly chunks: Uint8Array[];
  readonly tasks: Set<TaskId>;
  /** Its references, whose sequence is set when it has been written. */
  readonly parts: { sequence: number }[];
  bytes: number;
}

/** A read fetches a whole pack, so one is filled only up to this size. */
const PACK_BYTES = 65_536;
/** A pack with this many bytes and tasks takes no further task. Each pack costs a write to disk, which larger tasks must still share. */
const SMALL_PACK = { bytes: 16_384, tasks: 16 };
/** An id in the list of tasks. */
const LISTED_BYTES = 32;
const LANES = 4;

export class PackWriter {
  readonly #recordBytes: number;
  readonly #packs: OpenPack[] = [];
  bytes = 0;

  constructor(recordBytes: number) {
    this.#recordBytes = recordBytes;
  }

  /** Cuts the data into parts that fit into a message. The references are complete after `write`. */
  add(task: TaskId, data: Uint8Array): Reference[] {
    const recordBytes = this.#recordBytes;
    const parts: Reference[] = [];
    for (let from = 0; from < data.length; from += recordBytes)
      parts.push(this.addPart(task, data.subarray(from, from + recordBytes)));
    return parts;
  }

  addPart(task: TaskId, chunk: Uint8Array): Reference {
    let pack = this.#packs.at(-1);
    if (pack === undefined || !this.#fits(pack, task, chunk)) {
      pack = { chunks: [], tasks: new Set(), parts: [], bytes: 0 };
      this.#packs.push(pack);
    }
    const part = { sequence: 0, offset: pack.bytes, length: chunk.length, hash: digestOf(chunk) };
    pack.chunks.push(chunk);
    pack.tasks.add(task);
    pack.parts.push(part);
    pack.bytes += chunk.length;
    this.bytes += chunk.length;
    return part;
  }

  /** Throws `Abandoned`. */
  *write(writer: RecordWriter): Coroutine<void> {
    yield* inLanes(this.#packs.values(), LANES, function* ({ chunks, tasks, parts }) {
      const list = Buffer.from(`\n${[...tasks].join(' ')}`);
      const sequence = yield* writer.write(Buffer.concat([...chunks, list]));
      for (const part of parts) part.sequence = sequence;
    });
  }

  #fits({ bytes, tasks }: OpenPack, task: TaskId, chunk: Uint8Array): boolean {
    const total = bytes + LISTED_BYTES * tasks.size + chunk.length;
    if (total > Math.min(PACK_BYTES, this.#recordBytes)) return false;
    return total <= SMALL_PACK.bytes || tasks.size < SMALL_PACK.tasks || tasks.has(task);
  }
}

/** The tasks that were written into this pack. A damaged list names others. */
export function tasksInPack(message: Uint8Array): TaskId[] {
  const bytes = Buffer.from(message.buffer, message.byteOffset, message.length);
  return [...new Set(bytes.toString('utf8', bytes.lastIndexOf('\n') + 1).split(' '))] as TaskId[];
}
