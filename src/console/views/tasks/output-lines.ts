/** The part of a task's output that the panel keeps, and its text. */
import { sumOf } from '../../../lib/sum.ts';
import { TryLogs, type LoggedLine } from '../../../domain/workflows/tries.ts';

/** The data of an event of the output stream. */
export type StreamedPiece = { readonly attempt: number; readonly cursor: string } & (
  | { readonly kind: 'value'; readonly number: number; readonly value: unknown }
  | (LoggedLine & { readonly kind: 'log'; readonly number: number })
  | { readonly kind: 'gap'; readonly from: number; readonly to: number | null; readonly reason: string }
  | { readonly kind: 'restart'; readonly kept: number }
);

/** `isNote`: the console's words, not the handler's. `isLine`: it has a line of its own. */
export interface TextRun {
  readonly text: string;
  readonly isNote: boolean;
  readonly isLine: boolean;
}

interface Item extends TextRun {
  readonly attempt: number;
  readonly number: number;
}

/** Characters kept of the values, and of the log. */
const LENGTH_MAX = 50_000;
/** A short item counts as this long, which bounds their number. */
const ITEM_LENGTH_MIN = 5;

/** The latest items of a growing list. */
class Tail {
  #items: Item[] = [];
  #length = 0;
  #isCut = false;

  get isEmpty(): boolean {
    return this.#items.length === 0;
  }

  add(item: Item): void {
    this.#items.push(item);
    this.#length += lengthOf(item);
    while (this.#length > LENGTH_MAX && this.#items.length > 1) {
      this.#length -= lengthOf(this.#items.shift());
      this.#isCut = true;
    }
  }

  /** Returns whether there was anything to withdraw. */
  withdraw(attempt: number, kept: number): boolean {
    const { length } = this.#items;
    this.#items = this.#items.filter(
      (each) => each.attempt < attempt || (each.attempt === attempt && each.number <= kept),
    );
    this.#length = sumOf(this.#items, lengthOf);
    return this.#items.length < length;
  }

  /** The text, with adjacent items of one kind joined. */
  runs(): TextRun[] {
    const runs: TextRun[] = this.#isCut ? [note('Only the latest part is shown.')] : [];
    for (const { text, isNote, isLine } of this.#items) {
      const last = runs.at(-1);
      if (last === undefined || isNote || last.isNote) runs.push({ text, isNote, isLine });
      else {
        const end = last.isLine || (isLine && !last.text.endsWith('\n')) ? '\n' : '';
        runs[runs.length - 1] = { text: last.text + end + text, isNote, isLine };
      }
    }
    return runs;
  }
}

export class OutputLines {
  readonly values = new Tail();
  readonly log = new Tail();
  readonly byTry = new TryLogs();
  hasGaps = false;
  /** The attempts whose log has a line here. */
  readonly logged = new Set<number>();
  hasWithdrawn = false;
  cursor: string | null = null;

  add(piece: StreamedPiece): void {
    const { attempt } = piece;
    this.cursor = piece.cursor;
    switch (piece.kind) {
      case 'value': {
        const { number, value } = piece;
        const isLine = typeof value !== 'string';
        this.values.add({
          attempt,
          number,
          text: isLine ? JSON.stringify(value) : value,
          isNote: false,
          isLine,
        });
        break;
      }
      case 'log': {
        const { number, text, fields, isRepeat } = piece;
        if (isRepeat === true) break;
        this.byTry.add(piece);
        const line = fields === undefined ? text : `${text} ${JSON.stringify(fields)}`;
        if (attempt > 1 && !this.logged.has(attempt) && !this.log.isEmpty)
          this.log.add({ attempt, number, ...note(`Attempt ${attempt}`) });
        this.logged.add(attempt);
        this.log.add({ attempt, number, text: line, isNote: false, isLine: true });
        break;
      }
      case 'gap': {
        const { from, to, reason } = piece;
        this.hasGaps = true;
        const what =
          to === null ? 'Output may be' : to === from ? '1 piece is' : `${to - from + 1} pieces are`;
        this.values.add({
          attempt,
          number: from,
          ...note(`${what} missing from attempt ${attempt}: ${reason}.`),
        });
        break;
      }
      // The log of a failed attempt stays, since it explains the failure.
      case 'restart':
        if (this.values.withdraw(attempt, piece.kept)) this.hasWithdrawn = true;
        break;
    }
  }
}

function note(text: string): TextRun {
  return { text, isNote: true, isLine: true };
}

function lengthOf(item: Item | undefined): number {
  return Math.max(ITEM_LENGTH_MIN, item?.text.length ?? 0);
}
