/** Follows a call of the SDK to its end, and has its record saved. */
import { isRecord } from '../domain/base/fields.ts';
import type { StepOutcome } from '../sdk/steps/library.ts';
import type { Generation } from './generation.ts';
import type { ResultKind } from './history/call-record.ts';
import { outcomeOf, valueOf } from './history/call-work.ts';
import { StreamResult } from './history/stream-result.ts';
import { inheritedMembers } from './history/value-table.ts';
import type { Part } from './sdk.ts';

interface SdkStream {
  readonly fullStream: ReadableStream<Part>;
}

/** Takes what the SDK's function has returned, and returns what the handler gets. */
export function recordCall(generation: Generation, result: unknown): unknown {
  if (!(result instanceof Promise)) return recordStream(generation, result, 'stream');
  generation.work.setAwaited(true);
  const ended = outcomeOf(result).then(async (given) => {
    if ('value' in given && isRecord(given.value) && 'fullStream' in given.value)
      return recordStream(generation, given.value, 'promisedStream');
    await generation.settled();
    // A loop that has reached its last round makes no further call that could throw.
    generation.stopped.throwIfAborted();
    const outcome = generation.failure ?? given;
    generation.recorder.save('value', outcome, 'error' in outcome);
    generation.release();
    return valueOf(outcome);
  });
  generation.readToEnd = () => outcomeOf(ended);
  return ended;
}

function recordStream(generation: Generation, result: unknown, kind: ResultKind): unknown {
  const { work, recorder } = generation;
  // Other streams, such as that of `streamObject`, are computed again from their saved answer.
  if (!isRecord(result) || !('teeStream' in result)) {
    recorder.discard();
    work.setAwaited(false);
    return result;
  }
  const stream = new StreamResult();
  const names = inheritedMembers(result).flatMap(([name, member]) =>
    'get' in member && !/stream$/i.test(name) ? name : [],
  );
  let hasFields = false;
  const takeFields = async (failure: StepOutcome | null): Promise<void> => {
    if (hasFields) return;
    hasFields = true;
    // Each getter would otherwise read the whole stream once more.
    const source = Object.create(result, { consumeStream: { value: () => undefined } }) as typeof result;
    const fields = new Map<string, StepOutcome>();
    for (const name of names)
      fields.set(name, failure ?? (await outcomeOf(source[name] as Promise<unknown>)));
    recorder.fields(fields);
    stream.settle((name) => fields.get(name) as StepOutcome);
  };
  generation.readToEnd = () => stream.readToEnd();
  generation.beforeFinish = () => takeFields(generation.failure);

  const follow = async (): Promise<void> => {
    const read = await outcomeOf(passParts(generation, result as unknown as SdkStream, stream));
    await generation.settled();
    const failure = 'error' in read ? read : null;
    await takeFields(failure ?? generation.failure);
    const outcome = failure ?? { value: null };
    recorder.save(kind, outcome, 'error' in read || read.value === true);
    generation.release();
    stream.end(outcome);
  };
  follow().catch((error: unknown) => work.journal.fail(error));
  return stream.forHandler(names, () => result);
}

/** Returns whether the stream has reported an error or an abort. */
async function passParts(
  generation: Generation,
  { fullStream }: SdkStream,
  stream: StreamResult,
): Promise<boolean> {
  const { work, recorder } = generation;
  const types = new Set<string>();
  const pass = (part: Part): void => {
    types.add(part.type);
    recorder.part(part);
    stream.add(() => [part]);
  };
  for await (const part of fullStream) {
    if (part.type === 'finish' && generation.failure !== null && !types.has('error'))
      pass({ type: 'error', ...generation.failure });
    pass(part);
    // A reader may leave at the last part, and the call must still get its record.
    if (!stream.isWanted && !['finish', 'error', 'abort'].some((type) => types.has(type))) {
      work.setAwaited(false);
      await stream.whenWanted();
    }
    work.setAwaited(true);
  }
  return types.has('error') || types.has('abort');
}
