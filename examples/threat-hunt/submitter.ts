/**
 * Batches submits: tasks that arrive while a batch is in flight go in the next one. A single task is sent at once, and a
 * thousand cost about as much as one. Records the ids that the fleet acknowledged.
 */
import type { Fleet, TaskHandle, TaskInput } from 'conclave';

/** Within the fleet's limits of 1,000 tasks and 512 KiB per submit. */
const tasksMax = 1_000;
const bytesMax = 400_000;

interface Waiting {
  readonly task: TaskInput;
  readonly bytes: number;
  readonly resolve: (handle: TaskHandle) => void;
  readonly reject: (error: unknown) => void;
}

export class Submitter {
  readonly #fleet: Pick<Fleet, 'submitMany'>;
  readonly #acknowledged = new Set<string>();
  #waiting: Waiting[] = [];
  #isSending = false;

  constructor(fleet: Pick<Fleet, 'submitMany'>) {
    this.#fleet = fleet;
  }

  /** The ids of all acknowledged tasks. */
  get acknowledged(): ReadonlySet<string> {
    return this.#acknowledged;
  }

  /** Resolves when the fleet has acknowledged the task. */
  submit(task: TaskInput): Promise<TaskHandle> {
    return new Promise((resolve, reject) => {
      const bytes = Buffer.byteLength(JSON.stringify(task));
      this.#waiting.push({ task, bytes, resolve, reject });
      if (!this.#isSending) void this.#sendAll();
    });
  }

  async #sendAll(): Promise<void> {
    this.#isSending = true;
    // Collect the tasks from the same event loop turn into one batch.
    await new Promise(setImmediate);
    for (let batch = this.#take(); batch.length > 0; batch = this.#take()) await this.#send(batch);
    this.#isSending = false;
  }

  async #send(batch: readonly Waiting[]): Promise<void> {
    try {
      const handles = await this.#fleet.submitMany(batch.map(({ task }) => task));
      for (const [index, handle] of handles.entries()) {
        this.#acknowledged.add(handle.id);
        batch[index]?.resolve(handle);
      }
    } catch (error) {
      for (const { reject } of batch) reject(error);
    }
  }

  #take(): Waiting[] {
    let bytes = 0;
    let count = 0;
    for (const waiting of this.#waiting) {
      bytes += waiting.bytes;
      if (count >= tasksMax || (count > 0 && bytes > bytesMax)) break;
      count += 1;
    }
    const batch = this.#waiting.slice(0, count);
    this.#waiting = this.#waiting.slice(count);
    return batch;
  }
}
