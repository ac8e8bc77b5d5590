/** The end of a conversation, small enough to be handed to another task. */
import type { ModelMessage } from 'ai';
import { invalidField } from '../domain/base/errors.ts';
import { isRecord } from '../domain/base/fields.ts';
import { truncated } from '../lib/cut-text.ts';

type Part = Exclude<ModelMessage['content'], string>[number];

/** A text that is cut to less than this says nothing. */
const CUT_LENGTH_MIN = 32;

/**
 * `recentTurns(messages, length)` returns the latest whole turns whose JSON text has at most `length` characters, with a note in place of
 * each file. If the last turn alone is longer, its long texts and tool results are cut. Use it to keep the payload of `continueAsNew`
 * small. Throws `INVALID`.
 */
export function recentTurns(messages: readonly ModelMessage[], length: number): ModelMessage[] {
  if (!(length >= 0)) throw invalidField('length', 'must be a number of characters');
  const kept: ModelMessage[] = [];
  let capacity = length;
  for (const given of turnsIn(messages).reverse()) {
    if (given[0]?.role !== 'user') break;
    let turn = asJson(given.map((message) => withParts(message, withoutFile)));
    // Half of the space is left for the turns before it, if that is possible.
    if (kept.length === 0 && lengthOf(turn) > capacity)
      turn =
        fitted(turn, capacity / 2) ?? fitted(turn, capacity) ?? fitted(withoutTools(turn), capacity) ?? turn;
    capacity -= lengthOf(turn);
    if (capacity < 0) break;
    kept.unshift(...turn);
  }
  return kept;
}

/** Splits the messages before each user message. */
export function turnsIn<Message extends ModelMessage>(messages: readonly Message[]): Message[][] {
  const turns: Message[][] = [];
  for (const message of messages) {
    if (message.role === 'user' || turns.length === 0) turns.push([]);
    turns.at(-1)?.push(message);
  }
  return turns;
}

/** A copy as JSON gives it, which both a payload and a prompt accept. Neither takes half an emoji, and a prompt takes no `Date`. */
export function asJson<Value extends object>(value: Value): Value {
  const replace = (_: string, each: unknown): unknown => {
    if (typeof each === 'string' || typeof each === 'bigint') return String(each).toWellFormed();
    if (!isRecord(each)) return each;
    return Object.fromEntries(Object.entries(each).map(([key, field]) => [key.toWellFormed(), field]));
  };
  return JSON.parse(JSON.stringify(value, replace)) as Value;
}

/** Cuts each text, tool input and tool result to about this many characters. */
export function shortened(message: ModelMessage, length: number): ModelMessage {
  if (typeof message.content === 'string')
    return { ...message, content: truncated(message.content, length) } as ModelMessage;
  return withParts(message, (part) => {
    if (part.type === 'text') return { ...part, text: truncated(part.text, length) };
    // A provider checks the results of its own tools, as it does its reasoning.
    const isResult = part.type === 'tool-result' && message.role === 'tool';
    if (!isResult && part.type !== 'tool-call') return part;
    const json = JSON.stringify(
      (part.type === 'tool-call' ? part.input : Reflect.get(part.output, 'value')) ?? null,
    );
    if (json.length <= length) return part;
    const value = truncated(json, length);
    if (!isResult) return { ...part, input: { shortened: value } };
    return { ...part, output: { type: part.output.type.startsWith('error') ? 'error-text' : 'text', value } };
  });
}

export function noteForFile(filename = 'A file'): { type: 'text'; text: string } {
  return { type: 'text', text: `[${filename} was attached here.]` };
}

function fitted(turn: readonly ModelMessage[], capacity: number): ModelMessage[] | null {
  for (let length = Math.floor(capacity); length >= CUT_LENGTH_MIN; length = Math.floor(length / 2)) {
    const cut = turn.map((message) => shortened(message, length));
    if (lengthOf(cut) <= capacity) return cut;
  }
  return null;
}

/** The question and the text of its answer. */
function withoutTools(turn: readonly ModelMessage[]): ModelMessage[] {
  const texts = turn
    .slice(1)
    .flatMap(({ content }) =>
      typeof content === 'string'
        ? content
        : content.flatMap((part) => (part.type === 'text' ? part.text : [])),
    );
  const question = turn.slice(0, 1);
  return texts.length === 0 ? question : [...question, { role: 'assistant', content: texts.join('\n') }];
}

function withoutFile(part: Part): Part {
  if (part.type === 'image') return noteForFile();
  return part.type === 'file' ? noteForFile(part.filename) : part;
}

function withParts(message: ModelMessage, change: (part: Part) => Part): ModelMessage {
  const { content } = message;
  return typeof content === 'string'
    ? message
    : ({ ...message, content: content.map(change) } as ModelMessage);
}

function lengthOf(turn: readonly ModelMessage[]): number {
  return turn.reduce((total, message) => total + JSON.stringify(message).length, 0);
}
