/**
 * The result of `streamText` after a Stop or an error. The SDK rejects its promises, which costs a web server one request. In a chat, a
 * handler that reads `totalUsage` after each answer would lose the whole conversation, to an error that the turn has already dealt with.
 */
import type { ModelMessage } from 'ai';
import type { Round } from './chat-round.ts';
import { isVersion7 } from './sdk.ts';
import { addedUsage } from './usage.ts';

const NO_USAGE = {
  inputTokens: 0,
  outputTokens: 0,
  totalTokens: 0,
  inputTokenDetails: {},
  outputTokenDetails: {},
};

const LISTS = [
  'content',
  'reasoning',
  'files',
  'sources',
  'warnings',
  'toolCalls',
  'staticToolCalls',
  'dynamicToolCalls',
  'toolResults',
  'staticToolResults',
  'dynamicToolResults',
];

/** Makes the promises that would reject give the answer so far. `output` has no such value, and still rejects. */
export function settleWithAnswerSoFar(
  result: object,
  rounds: readonly Round[],
  messages: readonly ModelMessage[],
  finishReason: string,
): void {
  const last = rounds.at(-1);
  const totalUsage = rounds.map(({ usage }) => usage).reduce(addedUsage, NO_USAGE);
  const said = messages.findLast(({ role }) => role === 'assistant')?.content;
  const ofLastRound = (name: string): unknown => last && Reflect.get(last, name);
  const step = {
    ...Object.fromEntries(LISTS.map((name) => [name, ofLastRound(name) ?? []])),
    text: Array.isArray(said) ? said.map((part) => (part.type === 'text' ? part.text : '')).join('') : '',
    reasoningText: ofLastRound('reasoningText'),
    providerMetadata: ofLastRound('providerMetadata'),
    request: ofLastRound('request') ?? {},
    response: { ...last?.response, messages },
    usage: last?.usage ?? NO_USAGE,
    finishReason,
    rawFinishReason: undefined,
  };
  const ofVersion7 = { usage: totalUsage, responseMessages: messages, finalStep: step };
  const fields = { ...step, steps: rounds, totalUsage, ...(isVersion7 && ofVersion7) };
  for (const [name, value] of Object.entries(fields)) {
    const given: unknown = Reflect.get(result, name);
    if (!(given instanceof Promise)) continue;
    // After some errors, the SDK reports a total without any numbers.
    const settled = value === totalUsage ? given.then(() => value) : given;
    Object.defineProperty(result, name, { value: settled.catch(() => value), configurable: true });
  }
}
