/** The model's share of a round in a chat: one model call, and one more each time that the provider has asked for approvals. */
import { Approvals } from './approvals.ts';
import type { Chat } from './chat.ts';
import type { Generation } from './generation.ts';
import {
  hostedRequestsIn,
  isLocalCall,
  withDecisions,
  withoutRepeatedCalls,
  type HostedRequest,
  type PromptMessage,
} from './hosted-approvals.ts';
import { contentOf } from './message-content.ts';
import type { Approval } from './options.ts';
import type { Part, SdkObject } from './sdk.ts';
import { addedUsage } from './usage.ts';

export interface ModelAnswer {
  /** What the provider has returned beside its parts. */
  readonly answer: SdkObject;
  /** The provider's parts. Undefined unless it is a language model. */
  readonly said: readonly Part[] | undefined;
}

/** Makes one model call as a step. `added` gives the messages to append to the SDK's prompt, and is called only inside that step. */
type CallModel = (added: () => Promise<PromptMessage[]>) => Promise<ModelAnswer>;

/** `stopWhen` does not count these model calls, and an `approve` that needs no person could let them go on for ever. */
const MODEL_CALLS_MAX = 100;

/** Returns the answers of the round as one. */
export async function answerOfRound(
  generation: Generation,
  chat: Chat,
  callModel: CallModel,
): Promise<ModelAnswer> {
  const approvals = new Approvals(generation);
  const transformed: (() => Promise<readonly Part[]>)[] = [];
  const contentSoFar = async (): Promise<Part[]> =>
    contentOf(withoutRepeatedCalls((await Promise.all(transformed.map((each) => each()))).flat()));
  const added = async (): Promise<PromptMessage[]> => {
    const answers = await Promise.all(transformed.map((each) => each()));
    const kept = new Set(withoutRepeatedCalls(answers.flat()));
    return answers.map((parts) => ({
      role: 'assistant',
      content: contentOf(parts.filter((each) => kept.has(each))),
    }));
  };
  let whole: ModelAnswer | undefined;
  while (transformed.length < MODEL_CALLS_MAX) {
    const { answer, said } = await callModel(added);
    if (said === undefined) return { answer, said };
    const waits = hostedRequestsIn(said).flatMap((request) => {
      const call = approvals.hostedCall(request);
      return call === null ? [] : { request, call };
    });
    const decisions = new Map<HostedRequest, Approval | null>(waits.map(({ request }) => [request, null]));
    const parts = generation.output.latestAnswer();
    transformed.push(async () => withDecisions(await parts(), decisions));
    const hasCalls = whole !== undefined || said.some(({ type }) => type === 'tool-call');
    chat.modelAnswered(said, hasCalls ? contentSoFar : undefined);
    for (const { call } of waits) chat.hostedToolWaits(call.toolCallId);
    // Each wait is guarded by itself, so that an aborted call does not end before all of them have.
    const decided = waits.map(({ request, call }) =>
      generation.guarded(async () => decisions.set(request, await approvals.hostedDecision(call))),
    );
    await Promise.all(decided);
    const next = { answer, said: withDecisions(said, decisions) };
    whole = whole === undefined ? next : merged(whole, next);
    // After local tools, the SDK itself makes the next model call.
    if (waits.length === 0 || said.some(isLocalCall)) return whole;
    generation.signal.throwIfAborted();
    if (generation.failure !== null) throw generation.failure.error;
  }
  throw new Error(
    `the model has asked for approvals ${MODEL_CALLS_MAX} times in one round of ${generation.name}`,
  );
}

/** A stream has its usage in the part `finish`, and any other answer beside its parts. */
function merged(
  { answer: first, said: earlier = [] }: ModelAnswer,
  { answer, said = [] }: ModelAnswer,
): ModelAnswer {
  const { usage }: SdkObject = earlier.find(({ type }) => type === 'finish') ?? first;
  const withUsage = <End extends SdkObject>(end: End): End =>
    'usage' in end ? { ...end, usage: addedUsage(usage, end['usage']) } : end;
  return {
    answer: withUsage(answer),
    said: withoutRepeatedCalls([
      ...earlier.filter(({ type }) => type !== 'finish'),
      ...said.filter(({ type }) => type !== 'stream-start').map(withUsage),
    ]),
  };
}
