/**
 * The answer that an earlier attempt gave in a turn, when the replay no longer makes its call: for example, a new guardrail now blocks the
 * question. The pages have shown that answer, and its tools have had their effects, so the model must still learn of it.
 */
import type { ModelMessage } from 'ai';
import type { LibraryJournal } from '../sdk/steps/library.ts';
import { messagesIn, OpenRound, UNSHOWN, type Round } from './chat-round.ts';
import { recordName, type EndedCall } from './history/call-record.ts';
import { CallWork } from './history/call-work.ts';
import { savedParts, savedRounds, savedToolCalls } from './history/saved-answer.ts';
import { turnCallsOf } from './history/turn-calls.ts';
import { tableReader } from './history/value-table.ts';
import { valueAt } from './sdk.ts';
import { loaded } from './stored.ts';

export class FormerAnswer {
  /** Its last round, once `messages` has been called. The pages may still show open tool calls of it. */
  readonly round = new OpenRound();
  readonly #work: CallWork;
  readonly #name: string;

  /** Null unless the replay has left out the call that answered the current turn. `made` names the answers that it has begun instead. */
  static find(journal: LibraryJournal, made: readonly string[]): FormerAnswer | null {
    const calls = turnCallsOf(journal);
    const answered = calls.recorded.filter((name) => journal.recordOf(`${name}/1`)?.kind === 'step');
    const noted = answered.findLast((name) => calls.placeOf(name)?.isAnswer === true);
    if (noted !== undefined) return noted === made.at(-1) ? null : new FormerAnswer(journal, noted);
    if (answered.some((name) => made.includes(name))) return null;
    const candidates = answered
      .filter((name) => calls.placeOf(name)?.isAnswer === undefined && !journal.hasBegun(`${name}/1`))
      .map((name) => new FormerAnswer(journal, name));
    return candidates.find((each) => each.#looksLikeAnswer) ?? null;
  }

  private constructor(journal: LibraryJournal, name: string) {
    this.#work = new CallWork(journal);
    this.#name = name;
  }

  async messages(): Promise<ModelMessage[]> {
    return this.#fromRecord() ?? (await this.#fromSteps());
  }

  /** Call when the turn has ended. `continueAsNew` would otherwise take the call's steps for the lost rounds of a shortened loop. */
  release(): void {
    this.#work.journal.replay()?.waive(`${this.#name}/`);
  }

  /** A call without a note may also be a classifier that was removed. That neither streams nor calls tools. */
  get #looksLikeAnswer(): boolean {
    const parts = savedParts(this.#work, `${this.#name}/1`);
    return parts.some(({ type }) => type === 'text-delta' || type === 'tool-call');
  }

  #fromRecord(): ModelMessage[] | null {
    const work = this.#work;
    const { seen, operations = [] } = (work.noted(recordName(this.#name)) ?? {}) as Partial<EndedCall>;
    if (seen === undefined || !work.areRecorded(operations)) return null;
    const read = tableReader(seen.rows, { messages: [], errors: new Map(), options: () => ({}) }, (step) =>
      loaded(work.resultOf(step), `result of ${step}`),
    );
    return messagesIn(
      seen.events.flatMap((event) =>
        event[1] === 'call' && event[3][0] === 'onStepFinish' ? (read(event[4]) as Round[]) : [],
      ),
    );
  }

  /** The tools' results are left out, because the `toModelOutput` that may have to hide parts of them is not at hand. */
  async #fromSteps(): Promise<ModelMessage[]> {
    const { round } = this;
    const messages: ModelMessage[] = [];
    for (const name of savedRounds(this.#work, this.#name)) {
      const parts = savedParts(this.#work, name);
      round.wrote({ type: 'start-step' });
      for (const { type, text, delta = text } of parts)
        if (type === 'text' || type === 'text-delta') round.wrote({ type: 'text-delta', delta });
      round.modelAnswered(parts);
      for (const { step, toolCallId } of savedToolCalls(this.#work, name))
        round.toolIs(toolCallId, this.#stateOf(step));
      messages.push(...(await round.messages(true)));
    }
    return messages;
  }

  #stateOf(step: string): Parameters<OpenRound['toolIs']>[1] {
    const work = this.#work;
    if (work.hasRecord(`${step}/approval denied`)) return { error: 'The call was not approved.', tool: {} };
    if (valueAt(work.resultOf(step), ['value', 'error']) !== undefined)
      return { error: 'The tool ended with an error.', tool: {} };
    if (work.resultOf(step) !== undefined || work.hasRecord(`${step} shown`))
      return { output: UNSHOWN, tool: {} };
    const approval = work.journal.recordOf(`${step}/approval`)?.journal;
    return approval !== undefined && approval.order === undefined ? 'waiting' : 'begun';
  }
}
