/**
 * Which calls belong to which turn of a chat. Calls are numbered across the task, and their stored steps have those numbers. But
 * a guardrail that decides otherwise on replay adds or removes calls, and counting would then give the later ones each other's records. So
 * each call saves its turn beside its steps, and a replay looks its name up by that. For a call without such a note, as release 0.4.0
 * stored them, the position of its first step stands in.
 */
import { recordKinds } from '../../domain/workflows/step-kinds.ts';
import type { LibraryJournal } from '../../sdk/steps/library.ts';
import type { CallWork } from './call-work.ts';

export interface CallPlace {
  /** The number in the name of the turn's question. It is 0 before the first question, and outside a chat. */
  readonly turn: number;
  /** Whether it has the option `chat`. Undefined if it has no note, and `turn` is only where its first step began. */
  readonly isAnswer?: boolean;
}

const NOTE_SUFFIX = ' (turn)';
const FIRST_STEP = /^(.+)\/1(?:\/permit)?(?: \(failure 1\))?$/s;
const QUESTION_SHOWN = /^question-(\d+)\/shown$/;

const byJournal = new WeakMap<LibraryJournal, TurnCalls>();

export function turnCallsOf(journal: LibraryJournal): TurnCalls {
  return byJournal.getOrInsertComputed(journal, () => new TurnCalls(journal));
}

export class TurnCalls {
  /** The turn that the handler has reached. It lasts until the next question. */
  turn = 0;
  readonly #places = new Map<string, CallPlace>();
  readonly #byTurn = new Map<number, string[]>();

  constructor({ attempt }: LibraryJournal) {
    const questions: { readonly turn: number; readonly order: number }[] = [];
    for (const [name, { kind, value, journal }] of attempt.saved) {
      if (kind === recordKinds.part && name.endsWith(NOTE_SUFFIX))
        this.#add(name.slice(0, -NOTE_SUFFIX.length), JSON.parse(value as string) as CallPlace);
      if (kind === recordKinds.part || journal?.isInner === true) continue;
      const [asked, call] = [QUESTION_SHOWN.exec(name)?.[1], FIRST_STEP.exec(name)?.[1]];
      if (asked !== undefined) questions.push({ turn: Number(asked), order: journal?.order ?? 0 });
      if (call === undefined || this.#places.has(call)) continue;
      const question = questions.findLast(({ order }) => order <= (journal?.after ?? Infinity));
      this.#add(call, { turn: question?.turn ?? 0 });
    }
  }

  /** The calls that earlier attempts have made in the current turn, in their order. */
  get recorded(): readonly string[] {
    return this.#byTurn.get(this.turn) ?? [];
  }

  /** Undefined unless an earlier attempt has made this call. */
  placeOf(name: string): CallPlace | undefined {
    return this.#places.get(name);
  }

  /** Whether counting must pass over this name: it is found by its note, or its call had begun before the current question. */
  isOutOfCount(name: string): boolean {
    const place = this.#places.get(name);
    return place !== undefined && (place.isAnswer !== undefined || place.turn < this.turn);
  }

  /** Call for a name that counting has given. The note is stored no later than the call's first step. */
  note(work: CallWork, name: string, isAnswer: boolean): void {
    const { turn } = this;
    if (turn === 0 || this.#places.has(name) || work.hasRecord(`${name}/1`)) return;
    work.note(name + NOTE_SUFFIX, JSON.stringify({ turn, isAnswer } satisfies CallPlace), 'lazily');
  }

  #add(name: string, place: CallPlace): void {
    this.#places.set(name, place);
    this.#byTurn.getOrInsertComputed(place.turn, (): string[] => []).push(name);
  }
}
