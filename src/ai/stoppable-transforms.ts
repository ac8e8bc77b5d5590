/**
 * Gives the transforms in the SDK's loop a `stopStream` of our own. That of the SDK cancels the round and ignores the promise, which is
 * rejected if the round has just ended; a saved answer always has. Cancelling the transforms' input instead can fail the call's result.
 *
 * So a stop closes only that input. The saved answer then ends at once, no round follows, and the loop's remaining parts are discarded.
 */
import type { Generation } from './generation.ts';
import type { Part, SdkOptions, Transform } from './sdk.ts';

export function stoppableTransforms(
  generation: Generation,
  { experimental_transform: given }: SdkOptions,
): Pick<SdkOptions, 'experimental_transform'> {
  if (given === undefined) return {};
  let input: TransformStreamDefaultController<Part> | undefined;
  let stopLoop: (() => void) | undefined;
  const loopEnded: PromiseWithResolvers<void> = Promise.withResolvers();
  /** The rounds whose end the loop has sent, less those whose end has left the transforms. */
  let withheld = 0;
  let isOutputComplete = false;
  // The loop waits for ever for the end of such a round to arrive. In that state, the SDK's stop is safe.
  const stopIfWaiting = (): void => {
    if (isOutputComplete && withheld > 0) stopLoop?.();
  };

  const first: Transform = (options) => {
    stopLoop = options.stopStream;
    const { readable, writable } = new TransformStream<Part, Part>({
      start: (controller) => void (input = controller),
    });
    const writer = writable.getWriter();
    const unlessStopped = (error: unknown): void => {
      if (!generation.isStreamStopped) throw error;
    };
    const sink = new WritableStream<Part>({
      async write(part) {
        if (part.type === 'finish-step') withheld += 1;
        if (generation.isStreamStopped) stopIfWaiting();
        else await writer.write(part).catch(unlessStopped);
      },
      close() {
        stopLoop = undefined;
        loopEnded.resolve();
        return writer.close().catch(unlessStopped);
      },
      abort(reason) {
        loopEnded.resolve();
        return writer.abort(reason);
      },
    });
    return { readable, writable: sink };
  };
  const last: Transform = () =>
    new TransformStream({
      transform(part, controller) {
        if (part.type === 'finish-step') withheld -= 1;
        controller.enqueue(part);
      },
      async flush() {
        if (!generation.isStreamStopped) return;
        isOutputComplete = true;
        stopIfWaiting();
        await loopEnded.promise;
      },
    });

  const stopStream = (): void => {
    generation.isStreamStopped = true;
    input?.terminate();
  };
  const others = [given].flat().map(
    (transform): Transform =>
      (options) =>
        transform({ ...options, stopStream }),
  );
  return { experimental_transform: [first, ...others, last] };
}
