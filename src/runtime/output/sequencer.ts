/**
 * Puts a task's output in order, without I/O. Published pieces may be lost, repeated or early; the stored output and the agent's
 * backlog fill the holes; the ledger says which attempts count.
 * Each piece comes out once and in order, or is covered by a gap.
 *
 * A `restart` withdraws everything after a number. To withdraw one try from between other pieces, the sequencer goes back to the try's
 * first piece and repeats the others.
 */
import { given } from '../../domain/base/fields.ts';
import { sumOf } from '../../lib/sum.ts';
import type { StoredOutputPage, Withdrawal, WrittenPiece } from '../../wire/messages/output.ts';
import {
  attemptAfter,
  firstRecorded,
  hasEnded,
  isOnlyStored,
  lastDiscarded,
  planOf,
} from './attempt-plan.ts';
import type { AttemptPlan, OutputFacts } from './attempt-plan.ts';
import { HeldPieces, type PieceSource } from './held-pieces.ts';
import {
  AT_END,
  cursorOf,
  type LogPiece,
  type OutputPiece,
  type OutputPosition,
  type ValuePiece,
} from './pieces.ts';
import { piecesOf, type StoredAttempt } from './stored-pieces.ts';

/** Asks an agent for the pieces behind a position. */
export interface BacklogQuery extends OutputPosition {
  readonly kind: 'fetch';
  readonly agent: string;
  /** The highest number known to exist. If it is above `number`, a failed query causes a gap. */
  readonly known: number;
  /** The attempt was over when the query was made, so the answer is final. */
  readonly isOver: boolean;
}

/** Asks for the stored output behind a position. */
export interface StoreQuery extends OutputPosition {
  readonly kind: 'load';
}

export type Step = OutputPiece | BacklogQuery | StoreQuery | { readonly kind: 'wait' | 'end' };

/** What the agent of the current attempt has answered. */
interface Backlog {
  /** Whether it has been asked: since the last poll, or after the attempt was over. */
  asked: 'not' | 'lately' | 'finally';
  /** Its count at the first final answer. */
  last: number | null;
  count: number;
  /** It cannot supply the pieces up to this number. */
  gone: number;
  /** Why it did not answer, or null. */
  silence: string | null;
}

const newBacklog = (): Backlog => ({ asked: 'not', last: null, count: 0, gone: 0, silence: null });

export class Sequencer {
  readonly #isFollowing: boolean;
  readonly #held: HeldPieces;
  /** The tries of the current attempt that this reader has withdrawn. */
  readonly #withdrawn = new Set<number>();
  #facts: OutputFacts | null = null;
  #plan: AttemptPlan | null = null;
  #position: OutputPosition;
  #backlog = newBacklog();
  /** The last page of stored output, without its chunks, and what it answered. */
  #page: (StoredOutputPage & { readonly query: StoreQuery }) | null = null;
  /** The position at which the stored output was last asked for, until the reader goes back or more is stored. */
  #loadedAt: string | null = null;
  #isDone = false;
  /** The reader has output of a history that a restore has discarded, and has not been told yet. */
  #owesRestart = false;

  constructor(
    from: OutputPosition,
    options: { readonly isFollowing: boolean; readonly heldBytesMax: number },
  ) {
    this.#position = from;
    this.#isFollowing = options.isFollowing;
    this.#held = new HeldPieces(options.heldBytesMax);
  }

  get facts(): OutputFacts | null {
    return this.#facts;
  }

  /** Call on a new sequencer that takes the place of `former` after a restore. */
  replace(former: Sequencer): void {
    const { attempt, number } = former.#position;
    this.#owesRestart = former.#owesRestart || attempt > 1 || number > 0;
  }

  learn(facts: OutputFacts): void {
    const [known, stored] = [this.#facts?.storedOutput, facts.storedOutput];
    if (known?.attempt !== stored?.attempt || known?.number !== stored?.number) this.#loadedAt = null;
    this.#facts = facts;
    this.#plan = null;
  }

  /** Makes it ask the agent again, which reveals a lost message that no later one follows. */
  doubt(): void {
    if (this.#backlog.asked === 'lately') this.#backlog.asked = 'not';
  }

  /** Takes published pieces. A reader that is too far behind drops them, and fetches what the agent still has when it gets there. */
  published(agent: string, attempt: number, pieces: readonly WrittenPiece[], bytes: number): void {
    if (!this.#held.isFull) this.#held.add({ agent, attempt }, pieces, bytes, this.#position);
  }

  answered(query: BacklogQuery, count: number, pieces: readonly WrittenPiece[], bytes: number): void {
    const backlog = this.#backlogFor(query);
    if (backlog === null) return;
    const later = pieces.filter(({ number }) => number > query.number);
    this.#held.add(query, later, bytes, this.#position);
    backlog.count = Math.max(backlog.count, count);
    if (query.isOver) backlog.last ??= Math.max(count, query.known);
    backlog.gone = later[0] === undefined ? Math.max(count, query.known) : later[0].number - 1;
    backlog.silence = null;
  }

  loaded(query: StoreQuery, page: StoredOutputPage): void {
    for (const each of page.attempts)
      this.#held.add(
        each,
        piecesOf(each),
        sumOf(each.chunks, ({ length }) => length),
        this.#position,
      );
    this.#page = { ...page, query, attempts: page.attempts.map((each) => ({ ...each, chunks: [] })) };
    this.#loadedAt = cursorOf(query);
  }

  unanswered(query: BacklogQuery, reason: string): void {
    const backlog = this.#backlogFor(query);
    if (backlog === null) return;
    backlog.gone = query.known;
    backlog.silence = reason;
  }

  next(): Step {
    if (this.#owesRestart) {
      this.#owesRestart = false;
      return { kind: 'restart', attempt: 1, kept: 0, cursor: cursorOf(this.#position) };
    }
    for (;;) {
      const facts = this.#facts;
      if (facts === null) return { kind: 'wait' };
      const { attempt } = this.#position;
      if (this.#isDone || attempt > facts.attempt)
        return { kind: this.#isDone || hasEnded(facts) || !this.#isFollowing ? 'end' : 'wait' };
      const skipped = this.#plan === null ? this.#skip(facts) : null;
      if (skipped !== null) return skipped;
      if (this.#position.attempt !== attempt) continue;
      const plan = (this.#plan ??= planOf(facts, attempt, this.#storedRecord(attempt)));
      const step = this.#within(plan) ?? this.#leave(plan, facts);
      if (step !== null && step !== 'skipped') return step;
    }
  }

  /** Moves past the attempts that a fresh retry has discarded or the ledger has forgotten, and returns the piece that says so. */
  #skip(facts: OutputFacts): Step | null {
    const { attempt, number } = this.#position;
    const discarded = lastDiscarded(facts);
    if (attempt <= discarded) {
      this.#enter(discarded + 1);
      const hasRead = attempt > 1 || number > 0;
      return hasRead ? { kind: 'restart', attempt: 1, kept: 0, cursor: cursorOf(this.#position) } : null;
    }
    if (isOnlyStored(facts, attempt)) return this.#skipStored(facts);
    const first = Math.min(firstRecorded(facts), facts.attempts[0]?.attempt ?? Infinity);
    if (attempt >= first) return null;
    return this.#skipTo(first);
  }

  /** Moves to the next attempt in the stored output. */
  #skipStored(facts: OutputFacts): Step | null {
    const { attempt } = this.#position;
    const page = this.#page;
    const next = page?.attempts.find((each) => each.attempt >= attempt);
    const isAsked = page?.query.attempt === attempt;
    if (page === null || page.query.attempt > attempt || (next === undefined && !isAsked))
      return { kind: 'load', ...this.#position };
    if (next === undefined) return this.#skipTo(firstRecorded(facts));
    if (next.attempt === attempt) return null;
    if (page.isCut && isAsked) return this.#skipTo(next.attempt);
    this.#enter(next.attempt);
    return null;
  }

  #storedRecord(attempt: number): StoredAttempt | undefined {
    return this.#page?.attempts.find((each) => each.attempt === attempt);
  }

  #skipTo(first: number): OutputPiece {
    const { attempt, number } = this.#position;
    this.#enter(first);
    const reason = `the output before attempt ${first} is no longer kept`;
    return { kind: 'gap', attempt, from: number + 1, to: null, reason, cursor: cursorOf(this.#position) };
  }

  /** The next step in the current attempt, or null if the attempt has no more. */
  #within(plan: AttemptPlan): Step | 'skipped' | null {
    const { agent } = plan;
    if (agent === null) return null;
    const { attempt, number, repeatsUntil } = this.#position;
    const source = { agent, attempt };
    const backlog = this.#backlog;
    const isOver = plan.isOver || !this.#isFollowing;
    const isAtEnd = repeatsUntil === AT_END;
    // The cursor is from a reader that knew more of the ledger.
    if (isAtEnd && !plan.isOver) return isOver ? null : { kind: 'wait' };
    const last = isAtEnd ? plan.kept : (plan.last ?? backlog.last ?? Infinity);
    const isWanted = number < last || (plan.restart === 'always' && !isAtEnd);
    const next = isWanted ? this.#held.take(source, number + 1) : undefined;
    if (next !== undefined) return this.#deliver(next, source, plan);
    if (number >= last) return null;
    if (this.#mayBeStored()) return { kind: 'load', ...this.#position };
    if (number < backlog.gone)
      return this.#gap(plan, Math.min(last, backlog.gone), this.#held.lowestAfter(source, number));
    const known = Math.min(
      last,
      Math.max(this.#held.highest(source), backlog.count, plan.required, plan.last ?? 0, repeatsUntil ?? 0),
    );
    const isAsked = isOver ? backlog.asked === 'finally' : backlog.asked !== 'not';
    if (number < known || (!isAsked && !plan.isSilent))
      return { kind: 'fetch', agent, attempt, number, known, isOver };
    return isOver ? null : { kind: 'wait' };
  }

  /** Whether to look for the next piece in the stored output. */
  #mayBeStored(): boolean {
    const { attempt, number, repeatsUntil = 0 } = this.#position;
    const stored = this.#facts?.storedOutput;
    if (stored === undefined || this.#plan?.isSilent === true || this.#loadedAt === cursorOf(this.#position))
      return false;
    if (attempt !== stored.attempt) return attempt < stored.attempt;
    // Only the agent knows of the withdrawals since the last store.
    return number < stored.number && (repeatsUntil <= stored.number || number < this.#backlog.gone);
  }

  #deliver(piece: WrittenPiece, source: PieceSource, plan: AttemptPlan): OutputPiece | 'skipped' {
    const { repeatsUntil } = this.#position;
    const cursor = this.#advance(piece.number);
    const withdrawal = piece.kind === 'log' ? piece.withdraws : undefined;
    if (repeatsUntil === undefined)
      return withdrawal === undefined
        ? delivered(piece, source.attempt, cursor)
        : this.#withdraw(withdrawal, source);
    const { try: of = 0, isWithdrawn = this.#withdrawn.has(of) } = piece;
    if (withdrawal !== undefined || isWithdrawn || (repeatsUntil === AT_END && plan.unsaved.includes(of)))
      return 'skipped';
    return { ...delivered(piece, source.attempt, cursor), isRepeat: true };
  }

  #withdraw({ try: first, isInterleaved }: Withdrawal, source: PieceSource): OutputPiece {
    this.#withdrawn.add(first);
    if (isInterleaved) this.#rewind(source, first - 1, this.#position.number);
    return { kind: 'restart', attempt: source.attempt, kept: first - 1, cursor: cursorOf(this.#position) };
  }

  #rewind(source: PieceSource, number: number, repeatsUntil: number): void {
    this.#position = { attempt: source.attempt, number, repeatsUntil };
    this.#held.rewind(source, number);
    this.#backlog.gone = 0;
    this.#loadedAt = null;
  }

  /** Skips what the agent cannot supply. Returns null if all of that is about to be withdrawn. */
  #gap(plan: AttemptPlan, gone: number, nextHeld: number): OutputPiece | null {
    const { attempt, number } = this.#position;
    const isWithdrawn = plan.restart !== 'never' && nextHeld === Infinity && plan.last !== null;
    const to = isWithdrawn ? Math.min(gone, plan.required) : Math.min(gone, nextHeld - 1);
    if (to <= number) return null;
    const reason =
      this.#backlog.silence ??
      `agent ${String(plan.agent)} keeps only the latest 1 MiB of an attempt, for a minute after its end`;
    return { kind: 'gap', attempt, from: number + 1, to, reason, cursor: this.#advance(to) };
  }

  /** Moves on to the next attempt, and returns the piece that closes this one, if any. */
  #leave(plan: AttemptPlan, facts: OutputFacts): OutputPiece | null {
    const { attempt, number, repeatsUntil } = this.#position;
    const { silence } = this.#backlog;
    // The position stays in the last attempt, whose `restart` comes if the task is retried by hand.
    if (!plan.isOver || (attempt === facts.attempt && hasEnded(facts))) {
      this.#isDone = true;
      if (silence === null || plan.last !== null || (number === 0 && !plan.isLost)) return null;
      const cursor = cursorOf(this.#position);
      return { kind: 'gap', attempt, from: number + 1, to: null, reason: silence, cursor };
    }
    if (repeatsUntil === AT_END) {
      this.#enter(attemptAfter(facts, attempt));
      return null;
    }
    const kept = Math.min(...plan.unsaved.filter((each) => !this.#withdrawn.has(each))) - 1;
    if (kept < number && plan.agent !== null) {
      this.#rewind({ agent: plan.agent, attempt }, kept, AT_END);
      return { kind: 'restart', attempt, kept, cursor: cursorOf(this.#position) };
    }
    this.#enter(attemptAfter(facts, attempt));
    const isRestart = plan.restart === 'always' || (plan.restart === 'ifWithdrawn' && number > plan.kept);
    return isRestart ? { kind: 'restart', attempt, kept: plan.kept, cursor: cursorOf(this.#position) } : null;
  }

  #advance(number: number): string {
    const { attempt, repeatsUntil } = this.#position;
    const isRepeating = repeatsUntil !== undefined && (repeatsUntil === AT_END || number < repeatsUntil);
    this.#position = isRepeating ? { attempt, number, repeatsUntil } : { attempt, number };
    return cursorOf(this.#position);
  }

  #enter(attempt: number): void {
    this.#position = { attempt, number: 0 };
    this.#plan = null;
    this.#backlog = newBacklog();
    this.#withdrawn.clear();
    this.#held.enter(attempt);
  }

  /** Notes that the query has ended. Returns null if the reader has left its attempt or gone back meanwhile. */
  #backlogFor({ attempt, number, isOver }: BacklogQuery): Backlog | null {
    if (attempt !== this.#position.attempt || number > this.#position.number) return null;
    this.#backlog.asked = isOver ? 'finally' : 'lately';
    return this.#backlog;
  }
}

function delivered(piece: WrittenPiece, attempt: number, cursor: string): ValuePiece | LogPiece {
  const { number } = piece;
  if (piece.kind === 'value') return { kind: 'value', attempt, number, value: piece.value, cursor };
  const { text, fields, step, stepTry } = piece;
  return { kind: 'log', attempt, number, text, ...given({ fields, step, try: stepTry }), cursor };
}
