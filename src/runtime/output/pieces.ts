/** A task's output as its readers get it. */
import { invalidField } from '../../domain/base/errors.ts';

/** One item of a task's output. */
export type OutputPiece = ValuePiece | LogPiece | GapPiece | RestartPiece;

interface OfTask {
  /** Id of the task that the piece belongs to. Only with the option `chain` or `descendants`. */
  readonly task?: string;
}

/** What a handler passed to `write`. */
export interface ValuePiece extends OfTask {
  readonly kind: 'value';
  /** The attempt that wrote it. */
  readonly attempt: number;
  /** Values and log lines are numbered together, from 1 in each attempt. */
  readonly number: number;
  readonly value: unknown;
  /** The reader has had this piece before. It comes again because the last `restart` withdrew it along with another step's pieces. */
  readonly isRepeat?: true;
  /** Pass it as `after` to resume after this piece. */
  readonly cursor: string;
}

/** What a handler passed to `log`, or a line of a program's standard error. */
export interface LogPiece extends OfTask {
  readonly kind: 'log';
  readonly attempt: number;
  readonly number: number;
  readonly text: string;
  readonly fields?: Readonly<Record<string, unknown>>;
  /** The name of the step that wrote it, if one did. */
  readonly step?: string;
  /** Which try of that step, and when it began. */
  readonly try?: { readonly number: number; readonly startedAt: number };
  readonly isRepeat?: true;
  readonly cursor: string;
}

/** Pieces that are no longer available. */
export interface GapPiece extends OfTask {
  readonly kind: 'gap';
  readonly attempt: number;
  /** Number of the first missing piece. */
  readonly from: number;
  /** Number of the last missing piece, or null if it is not known how many are missing. */
  readonly to: number | null;
  readonly reason: string;
  readonly cursor: string;
}

/** Work is repeated, because a step is tried again or an attempt failed or was lost. Other pieces that this withdraws follow again. */
export interface RestartPiece extends OfTask {
  readonly kind: 'restart';
  /** The attempt whose pieces are withdrawn. After a fresh retry or a restore it is 1, because all output is withdrawn. */
  readonly attempt: number;
  /** The number of that attempt's last valid piece. Discard everything that you have read after it. */
  readonly kept: number;
  readonly cursor: string;
}

export interface OutputOptions {
  /** The `cursor` of the last piece that was already read. Default: from the start. */
  readonly after?: string | undefined;
  /** With false, the iterator ends after the output so far, and does not wait for the task to end. Default true. */
  readonly follow?: boolean | undefined;
  /** Reads every kept task of its `continueAsNew` chain, from the first to the last. Default false. */
  readonly chain?: boolean | undefined;
  /** Includes the output of its children, their children and so on. Default false. */
  readonly descendants?: boolean | undefined;
  /** Stops reading. The iterator then throws the signal's reason. */
  readonly signal?: AbortSignal | undefined;
}

/** A reader's place: behind piece `number` of an attempt. */
export interface OutputPosition {
  readonly attempt: number;
  readonly number: number;
  /** Only while pieces are repeated: the number of the withdrawal that caused it, or `AT_END`. */
  readonly repeatsUntil?: number;
}

/** The end of the attempt has withdrawn the pieces. */
export const AT_END = 0;

const POSITION = '[1-9][0-9]{0,14}-[0-9]{1,15}(-[0-9]{1,15})?';
const BRANCH = `[0-9]{1,3}[.][0-9A-Z]{26}[.](${POSITION})?[.]([0-9A-Z]{26})?`;
export const CURSOR_PATTERN = `^${POSITION}$`;
/** Of a reader with `chain` or `descendants`. */
export const FAMILY_CURSOR_PATTERN = `^${BRANCH}(_${BRANCH}){0,255}$`;

export function cursorOf({ attempt, number, repeatsUntil }: OutputPosition): string {
  return repeatsUntil === undefined ? `${attempt}-${number}` : `${attempt}-${number}-${repeatsUntil}`;
}

/** Throws `INVALID`. */
export function positionOf(after: unknown = '1-0'): OutputPosition {
  if (typeof after !== 'string' || !new RegExp(CURSOR_PATTERN).test(after))
    throw invalidField('after', 'must be the cursor of a piece, like 1-42');
  const [attempt = 1, number = 0, repeatsUntil] = after.split('-').map(Number);
  return repeatsUntil === undefined ? { attempt, number } : { attempt, number, repeatsUntil };
}
