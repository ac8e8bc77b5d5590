/** Replays a call that has ended from its record. The SDK does not run, so no change to the call's options can change what happened. */
import { isRecord } from '../domain/base/fields.ts';
import type { StepOutcome } from '../sdk/steps/library.ts';
import type { Round } from './chat-round.ts';
import { separated } from './deltas.ts';
import type { Generation } from './generation.ts';
import { reserveNames } from './history/call-names.ts';
import type { EndedCall, Rerun } from './history/call-record.ts';
import { valueOf } from './history/call-work.ts';
import { idleSdkResult, StreamResult } from './history/stream-result.ts';
import { tableReader } from './history/value-table.ts';
import { durableModel } from './model-call.ts';
import {
  isVersion7,
  notify,
  valueAt,
  type Callback,
  type SdkOptions,
  type Part,
  type ValuePath,
} from './sdk.ts';
import { loaded } from './stored.ts';
import { runTool } from './tool-call.ts';
import { classesIn } from '../values/errors/error-class.ts';

/** The parts that version 6 gives to `onChunk`. Version 7 gives it all. */
const CHUNK_OF_VERSION_6 = /-delta$|^(source|raw|tool-(call|result|input-start))$/;

export function replayCall(generation: Generation, { operations, seen }: Required<EndedCall>): unknown {
  const { work } = generation;
  const { kind, events, fields, rows } = seen;
  const errors = new Map<number, unknown>();
  const read = tableReader(
    rows,
    { messages: generation.messages, errors, options: () => optionsOf(generation) },
    stepResults(generation),
  );
  const stream = new StreamResult();
  reserveNames(
    work,
    events.flatMap((event) => (event[1] === 'call' ? (event[5]?.calls ?? []) : [])),
  );
  const ends = work.claim(operations);
  let passed = 0;
  const passEnds = async (count: number): Promise<void> => {
    for (; passed < count; passed += 1) {
      const end = await ends[passed];
      if (end !== undefined && 'error' in end) errors.set(passed, end.error);
    }
  };

  const replay = async (): Promise<StepOutcome> => {
    const running = new Map<number, Promise<void>>();
    // No callback runs before the handler has the result.
    await Promise.resolve();
    for (const event of events) {
      if (event[0] > passed) await passEnds(event[0]);
      if (event[1] === 'call')
        running.set(
          event[2],
          callAgain(generation, event[3], () => read(event[4]) as unknown[], event[5]),
        );
      else if (event[1] === 'return') await running.get(event[2]);
      else if (event[1] === 'fields') stream.settle((name) => read(fields[name] ?? -1) as StepOutcome);
      else {
        const parts = (): Part[] => separated(read(event[2]) as Part);
        stream.add(parts);
        for (const chunk of generation.call['onChunk'] === undefined ? [] : parts())
          if (isVersion7 || CHUNK_OF_VERSION_6.test(chunk.type))
            await callAgain(generation, ['onChunk'], () => [{ chunk }], undefined);
      }
    }
    await passEnds(ends.length);
    return read(seen.outcome) as StepOutcome;
  };

  work.setAwaited(true);
  const ended = replay()
    .catch((error: unknown) => work.journal.fail(error))
    .finally(() => generation.release());
  generation.readToEnd = () => ended;
  if (kind === 'value') return ended.then((outcome) => withMethods(valueOf(outcome)));
  void ended.then((outcome) => stream.end(outcome));
  const result = stream.forHandler(Object.keys(fields), () => idleSdkResult(generation.call));
  return kind === 'stream' ? result : Promise.resolve(result);
}

/** Resolves when the function has ended, or has come to a step that it did not have. What it returns no longer matters. */
function callAgain(
  generation: Generation,
  path: ValuePath,
  args: () => unknown[],
  rerun: Rerun | undefined,
): Promise<void> {
  const { work, chat, call, options } = generation;
  if (path[0] === 'onStepFinish') chat?.roundEnded(args()[0] as Round);
  const root = { ...call, stopWhen: [call['stopWhen']].flat(), approve: options.approve };
  const [owner, found] = [valueAt(root, path.slice(0, -1)), valueAt(root, path)];
  const isTool = path.at(-1) === 'execute';
  // A tool that is no longer workflow code has its effects outside steps.
  if (typeof found !== 'function' || (isTool && options.tools?.[String(path[1])]?.workflow !== true))
    return Promise.resolve();
  const code = (): unknown => (isTool ? (runTool as Callback)(owner, ...args()) : found.apply(owner, args()));
  return new Promise((resolve) => {
    const frame = work.frame(
      rerun === undefined
        ? { isObserver: true }
        : { rerun: { calls: rerun.calls, onBlocked: rerun.isOpen ? null : resolve } },
    );
    void notify(() => work.run(frame, code)).then(resolve);
  });
}

function optionsOf(generation: Generation): SdkOptions {
  return {
    ...generation.call,
    abortSignal: generation.signal,
    get model(): object {
      return durableModel(generation, generation.call.model ?? {});
    },
  };
}

function stepResults({ work, options }: Generation): (step: string) => unknown {
  const results = new Map<string, unknown>();
  const classes = Object.values(options.tools ?? {}).flatMap(({ errors }) => classesIn(errors, 'step'));
  return (step) =>
    results.getOrInsertComputed(step, () => loaded(work.resultOf(step), `result of ${step}`, classes));
}

/** The result of `generateObject` has a method. */
function withMethods(result: unknown): unknown {
  if (!isRecord(result) || !('object' in result)) return result;
  const toJsonResponse = (init?: ResponseInit): Response => Response.json(result['object'], init);
  return Object.defineProperty(result, 'toJsonResponse', { value: toJsonResponse });
}
