/**
 * What a chat session remembers. It is a list of model messages, so that the payload of a handler which kept its own list is a history
 * too. Each question has one more field, by which an edit finds it again after `continueAsNew`.
 */
import type { ModelMessage } from 'ai';
import { given } from '../domain/base/fields.ts';
import { forModel, partsOf, refused, type ChatQuestion } from './question.ts';
import { noteForFile, shortened, turnsIn } from './recent-turns.ts';
import { TEXT_LENGTH_MAX } from './ui-chunks.ts';

type Entry = ModelMessage & {
  readonly page?: {
    /** The id of the user message on the pages. */
    readonly id: string;
    readonly metadata?: unknown;
    /** The first model call failed. The question may be the cause, and would then make every later call fail too. */
    readonly isFailed?: true;
  };
};

export class ChatHistory {
  readonly #turns: Entry[][];

  constructor(entries: readonly Entry[]) {
    this.#turns = turnsIn(entries);
  }

  get entries(): ModelMessage[] {
    return this.#turns.flat();
  }

  /** What the model is to get. A replay reads it in every turn, so it avoids `flat` and `flatMap`, which are much slower than loops. */
  get messages(): ModelMessage[] {
    const messages: ModelMessage[] = [];
    for (const turn of this.#turns)
      for (const { page, ...message } of turn) if (page?.isFailed !== true) messages.push(message);
    return messages;
  }

  /** Gives a question that replaces an earlier one what it takes over from that, or refuses it. */
  completed(question: ChatQuestion): ChatQuestion {
    const { trigger, messageId } = question.request;
    const earlier = this.#turns[this.#indexOf(messageId)]?.[0];
    if (earlier?.role !== 'user')
      return refused(question, 'This message can no longer be changed. Please ask it as a new question.');
    const earlierParts = partsOf(earlier);
    if (trigger === 'regenerate') {
      const request = { ...question.request, messageMetadata: earlier.page?.metadata };
      return { ...question, request, parts: earlierParts };
    }
    // After a reload, a page has only the name of a large file.
    const parts = question.parts.map((part) => {
      if (part.type === 'text' || part.url !== '') return part;
      const index = earlierParts.findIndex((each) => each.type === 'file' && each.filename === part.filename);
      return (index < 0 ? undefined : earlierParts.splice(index, 1)[0]) ?? noteForFile(part.filename);
    });
    return { ...question, parts };
  }

  /** Begins a turn. One that replaces an earlier turn also removes all after that. */
  asked(question: ChatQuestion): void {
    const { trigger, messageId: id, messageMetadata: metadata } = question.request;
    if (trigger !== 'question') this.#turns.length = this.#indexOf(id);
    this.#turns.push([{ ...forModel(question), page: { id, ...given({ metadata }) } }]);
  }

  answered(messages: readonly ModelMessage[], isFailed: boolean): void {
    const turn = this.#turns.at(-1) ?? [];
    const [question] = turn;
    if (isFailed && messages.length === 0 && question?.page !== undefined)
      turn[0] = { ...question, page: { ...question.page, isFailed } };
    // A result that is too long for the model may be why the turn has failed.
    for (const message of messages) turn.push(isFailed ? shortened(message, TEXT_LENGTH_MAX) : message);
  }

  #indexOf(id: string): number {
    return this.#turns.findLastIndex(([question]) => question?.page?.id === id);
  }
}
