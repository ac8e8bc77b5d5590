/** Instances of a call's `experimental_transform`, driven one part at a time, so that a step knows when its output is complete. */
import type { SdkOptions, Part } from './sdk.ts';

interface Stage {
  readonly writer: WritableStreamDefaultWriter<Part>;
  readonly emitted: Part[];
}

export class TransformChain {
  /** A transform has called `stopStream`, or has failed. Nothing passes any more. */
  isStopped = false;
  /** It has had the part `finish`, and is flushed. */
  isClosed = false;
  readonly #stages: Stage[];
  readonly #afterMicrotasks: (run: () => void) => void;
  #onEmitted: (() => void) | undefined;

  constructor(
    { experimental_transform: given = [], tools }: SdkOptions,
    afterMicrotasks: (run: () => void) => void,
    onError: (error: unknown) => void,
  ) {
    const stopStream = (): void => void (this.isStopped = true);
    this.#afterMicrotasks = afterMicrotasks;
    this.#stages = [given].flat().map((transform) => {
      const { readable, writable } = transform({ tools, stopStream });
      const emitted: Part[] = [];
      const write = (part: Part): void => {
        emitted.push(part);
        this.#onEmitted?.();
      };

      readable.pipeTo(new WritableStream({ write })).catch((error: unknown) => {
        stopStream();
        onError(error);
      });
      return { writer: writable.getWriter(), emitted };
    });
  }

  /** Resolves when the transforms have dealt with the part. `emit` runs in the caller's step. Calls must not overlap. */
  async push(part: Part, emit: (part: Part) => void): Promise<void> {
    if (this.isStopped || this.isClosed) return;
    await this.#write(0, part, emit);
    if (part.type !== 'finish') return;
    this.isClosed = true;
    for (const [index, { writer }] of this.#stages.entries()) await this.#drain(index, writer.close(), emit);
  }

  async #write(index: number, part: Part, emit: (part: Part) => void): Promise<void> {
    const stage = this.#stages[index];
    if (stage === undefined) emit(part);
    else await this.#drain(index, stage.writer.write(part), emit);
  }

  /** Passes on what a stage emits while it works. A transform such as `smoothStream` emits over time. */
  async #drain(index: number, work: Promise<void>, emit: (part: Part) => void): Promise<void> {
    const { emitted } = this.#stages[index] as Stage;
    const state = { isDone: false };
    // What it has emitted last needs some promise jobs to arrive.
    void Promise.allSettled([work]).then(() =>
      this.#afterMicrotasks(() => {
        state.isDone = true;
        this.#onEmitted?.();
      }),
    );
    while (!state.isDone || emitted.length > 0) {
      const part = emitted.shift();
      if (part === undefined) await new Promise<void>((resolve) => (this.#onEmitted = resolve));
      else await this.#write(index + 1, part, emit);
    }
  }
}
