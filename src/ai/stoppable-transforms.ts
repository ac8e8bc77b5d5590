/**
 * Gives the transforms in the SDK's loop a `stopStream` of our own. That of the SDK cancels the model's stream and ignores the promise. If
 * the stream has just ended, Node rejects that promise, which ends the process. A saved answer always ends where it was stopped.
 */
import type { Part, SdkOptions, Transform } from './sdk.ts';

export function stoppableTransforms({
  experimental_transform: given,
}: SdkOptions): Pick<SdkOptions, 'experimental_transform'> {
  if (given === undefined) return {};
  let input: TransformStreamDefaultController<Part> | undefined;
  const first: Transform = () => new TransformStream({ start: (controller) => void (input = controller) });
  // This closes the input of the transforms. The pipe before it then cancels the model's stream, and handles the outcome.
  const stopStream = (): void => input?.terminate();
  const others = [given].flat().map(
    (transform): Transform =>
      (options) =>
        transform({ ...options, stopStream }),
  );
  return { experimental_transform: [first, ...others] };
}
