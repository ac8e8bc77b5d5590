/** The names of calls, such as `ai` and `ai#2`. Code that a replay skips must not shift the number of any other call. */
import { ConclaveError } from '../../domain/base/errors.ts';
import { firstCharacters } from '../../lib/cut-text.ts';
import { markDivergence } from '../../runtime/agent/attempts/divergence.ts';
import type { EnclosingStep, LibraryJournal } from '../../sdk/steps/library.ts';
import { digestOf } from '../../wire/encoding/digest.ts';
import type { CallWork } from './call-work.ts';
import { turnCallsOf } from './turn-calls.ts';

/** Leaves space in a step's name for the round, a tool's name and a suffix. */
export const CALL_NAME_LENGTH_MAX = 80;

/** The error for a deployment that has changed which call has a name. */
export function nameConflict(what: string): ConclaveError {
  const remedy =
    'keep the name of each durable call, give a call that you add a name of its own, and retry the task';
  return markDivergence(new ConclaveError('CONFLICT', `${what}; ${remedy}`), {
    expected: null,
    instead: null,
  });
}

/** Gives `name`, `name#2`, `name#3` and so on. */
export class Numbering {
  /** Names that are not given by counting. A free one is that of a call from inside an ended call, whose code may run again. */
  readonly reserved = new Map<string, 'free' | 'taken'>();
  readonly #uses = new Map<string, number>();

  next(name: string): string {
    for (;;) {
      const next = this.peek(name, 1);
      this.skip(name);
      if (!this.reserved.has(next)) return next;
    }
  }

  skip(name: string): void {
    this.#uses.set(name, (this.#uses.get(name) ?? 0) + 1);
  }

  peek(name: string, ahead: number): string {
    const use = (this.#uses.get(name) ?? 0) + ahead;
    return use === 1 ? name : `${name}#${use}`;
  }
}

/** `ai` for `ai#2`. */
export function baseOf(name: string): string {
  return name.replace(/#\d+$/, '');
}

const numberings = new WeakMap<LibraryJournal | EnclosingStep, Numbering>();

function numberingOf({ scope, journal }: CallWork): Numbering {
  return numberings.getOrInsertComputed(scope ?? journal, () => new Numbering());
}

/** What a call is to a chat's turn. A `lateAnswer` comes when an earlier attempt has answered the turn without a model. */
export type CallRole = 'answer' | 'lateAnswer' | 'other';

/** Call once for each call, when it begins. `base` is the option `name`. */
export function nameCall(work: CallWork, base: string, role: CallRole): string {
  const { scope, callers, journal } = work;
  const numbering = numberingOf(work);
  if (scope !== null) return nameInStep(journal, scope.step, numbering, base);
  const rerun = callers.find((each) => each.rerun !== undefined)?.rerun;
  const again = rerun && take(numbering, rerun.calls, base);
  if (again !== undefined) return again;
  // A deployment has added this call to an ended one. Its first step is blocked, and it must use up no number.
  if (rerun !== undefined && rerun.onBlocked !== null) return `${base} (added)`;
  const name = nameInTurn(work, numbering, base, role);
  for (const { calls } of callers) calls.push(name);
  return name;
}

/** Outside a chat, all calls are in one turn and have no notes, so this only counts. */
function nameInTurn(work: CallWork, numbering: Numbering, base: string, role: CallRole): string {
  const calls = turnCallsOf(work.journal);
  const { reserved } = numbering;
  // Such a call reaches no model, and must use up no number.
  const unnumbered = (): string => numbering.next(`question-${calls.turn}/${base}`);
  if (role === 'lateAnswer') return unnumbered();
  const isAnswer = role === 'answer';
  const isOwn = (each: string): boolean => calls.placeOf(each)?.isAnswer === isAnswer && !reserved.has(each);
  const noted = calls.turn === 0 ? undefined : take(numbering, calls.recorded.filter(isOwn), base);
  if (noted !== undefined) return noted;
  for (;;) {
    skipInnerCalls(work.journal, numbering, base);
    const name = numbering.peek(base, 1);
    const isFree = !reserved.has(name) && !calls.isOutOfCount(name);
    // An answer's first step lies within its turn. That of another call may come later, if the handler does not await it.
    if (isFree && isAnswer && (calls.placeOf(name)?.turn ?? 0) > calls.turn) return unnumbered();
    numbering.skip(base);
    if (!isFree) continue;
    calls.note(work, name, isAnswer);
    return name;
  }
}

/** Call before replaying an ended call, with the calls that its tools and other functions had made. */
export function reserveNames(work: CallWork, names: readonly string[]): void {
  const { reserved } = numberingOf(work);
  for (const name of names) if (!reserved.has(name)) reserved.set(name, 'free');
  for (const { calls } of work.callers) calls.push(...names);
}

function take({ reserved }: Numbering, names: readonly string[], base: string): string | undefined {
  const name = names.find((each) => baseOf(each) === base && reserved.get(each) !== 'taken');
  if (name !== undefined) reserved.set(name, 'taken');
  return name;
}

/** Each try of a step numbers its own calls. Those that release 0.4.0 began there have a number of the handler's, and keep it. */
function nameInStep(journal: LibraryJournal, step: string, numbering: Numbering, base: string): string {
  const earlier = [...journal.recordsInside(step)].flatMap((each) => /^(.*)\/1$/s.exec(each)?.[1] ?? []);
  const name = take(numbering, earlier, base) ?? `${step}/${numbering.next(base)}`;
  if (name.length <= CALL_NAME_LENGTH_MAX || earlier.includes(name)) return name;
  const digest = digestOf(name);
  return firstCharacters(name, CALL_NAME_LENGTH_MAX - digest.length) + digest;
}

/**
 * Passes over the numbers that release 0.4.0 gave to calls inside steps. On a replay, that release gave such a number, and its answer, to
 * the handler's next call. If the run has gone on from there, the number stays, or every later call would shift.
 */
function skipInnerCalls(journal: LibraryJournal, numbering: Numbering, base: string): void {
  const entryAt = (ahead: number) => journal.recordOf(`${numbering.peek(base, ahead)}/1`, 1)?.journal;
  let inner = 0;
  while (entryAt(inner + 1)?.isInner === true) inner += 1;
  if (inner === 0) return;
  const replay = journal.replay();
  const position = replay?.position ?? 0;
  const own = entryAt(inner + 1);
  const isPermitted =
    journal.recordOf(`${numbering.peek(base, inner + 1)}/1/permit`)?.journal?.after === position;
  const hasGoneOn = own === undefined ? replay?.hasLaterEnd() === true : own.after > position;
  if (isPermitted || !hasGoneOn) for (; inner > 0; inner -= 1) numbering.next(base);
}
