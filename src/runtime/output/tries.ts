/**
 * Which of an attempt's pieces a later attempt would write again. Steps run side by side, so their pieces interleave. Each piece
 * therefore names the try that wrote it, by the number of that try's first piece.
 */
import type { ReportedOutput } from '../../domain/output/record-output.ts';
import { UNSAVED_TRIES_MAX } from '../../domain/output/records.ts';
import type { Withdrawal } from '../../wire/messages/output.ts';

/** One run of a step's function that has written. */
export interface Try {
  readonly first: number;
  last: number;
  isWithdrawn: boolean;
}

/** What a commit keeps of the output. */
export interface Checkpoint {
  readonly output: ReportedOutput;
  /** Call if the commit is refused: its steps are not saved after all. */
  readonly undo: () => void;
}

export class Tries {
  /** The tries that are neither saved nor withdrawn, by their token. */
  readonly #open = new Map<object, Try>();
  /** The tries that the next commit saves. */
  #saving: [object, Try][] = [];
  /** Number of the last piece from outside a step or from a saved one. */
  #lastKept = 0;
  #lastWithdrawal = 0;

  /** Notes who wrote a piece. `token` is null outside steps. */
  wrote(token: object | null, number: number): Try | null {
    if (token === null) {
      this.#lastKept = number;
      return null;
    }
    const open = this.#open.get(token) ?? { first: number, last: number, isWithdrawn: false };
    open.last = number;
    this.#open.set(token, open);
    return open;
  }

  save(token: object): void {
    const saved = this.#take(token);
    if (saved === undefined) return;
    this.#saving.push([token, saved]);
    this.#lastKept = Math.max(this.#lastKept, saved.last);
  }

  /** `number` is that of the piece that announces the withdrawal. Returns null if the try wrote nothing. */
  withdraw(token: object, number: number): Withdrawal | null {
    const withdrawn = this.#take(token);
    if (withdrawn === undefined) return null;
    const { first } = withdrawn;
    withdrawn.isWithdrawn = true;
    this.#lastWithdrawal = number;
    const isInterleaved = this.#lastKept > first || [...this.#open.values()].some(({ last }) => last > first);
    return { try: first, isInterleaved };
  }

  checkpoint(): Checkpoint {
    const saving = this.#saving;
    this.#saving = [];
    return {
      output: this.upTo(Math.max(this.#lastKept, this.#lastWithdrawal)),
      undo: () => {
        for (const [token, each] of saving) this.#open.set(token, each);
      },
    };
  }

  /** Describes the first `pieces` pieces for a report. */
  upTo(pieces: number): ReportedOutput {
    const unsaved: number[] = [];
    for (const { first } of this.#open.values()) {
      if (first <= pieces) unsaved.push(first);
      if (unsaved.length === UNSAVED_TRIES_MAX) break;
    }
    return unsaved.length === 0 ? { pieces } : { pieces, unsaved };
  }

  #take(token: object): Try | undefined {
    const open = this.#open.get(token);
    this.#open.delete(token);
    return open;
  }
}
