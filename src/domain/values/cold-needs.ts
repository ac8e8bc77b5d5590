/** What cold tasks need of the broker, for the health and for `doctor`. */
import { byteSize } from '../../lib/byte-size.ts';
import { counted } from '../../lib/counted.ts';

/** nats-server loads a whole file of 8 MiB to read one message, so random reads are fast only while it can cache them all. */
const MEMORY_PER_BYTE = 1.3;
/** An enlarged stream is this many times what tasks need, so that they can grow by half before the fleet is degraded again. */
const SIZE_PER_NEEDED = 3;
const GIB = 2 ** 30;

interface ColdUse {
  readonly coldTasks: number;
  readonly coldBytes: number;
}

export function coldUseText({ coldTasks, coldBytes }: ColdUse): string {
  const memory = byteSize(Math.ceil(MEMORY_PER_BYTE * coldBytes));
  return `${byteSize(coldBytes)} is for ${counted(coldTasks, 'cold task')}, and each NATS server that has the stream needs about ${memory} of memory to read them at random`;
}

/** The size is a whole number of GiB. */
export function enlargingCommand(stream: string, neededBytes: number, bytesMax: number): string {
  const bytes = Math.ceil(Math.max(SIZE_PER_NEEDED * neededBytes, 2 * bytesMax) / GIB) * GIB;
  return `nats stream edit ${stream} --max-bytes=${bytes}`;
}
