/**
 * What the ledger knows about a task's output. It has the number of pieces, so that a reader can tell what it
 * missed and what a retry withdraws even if the agent is gone, and the end of a failed attempt's log. `stored-output.ts` keeps pieces.
 */
import { column, rowOf } from '../base/rows.ts';
import type { AgentId } from '../base/ids.ts';

/** Records kept per task. A reader that is further behind gets a gap. */
export const OUTPUT_RECORDS_MAX = 32;
/** How much of its log is stored with a failed attempt. */
export const LOG_TAIL_BYTES = 4_096;
/** Unsaved tries that a record lists. The pieces of further ones are not withdrawn. */
export const UNSAVED_TRIES_MAX = 100;
/** The output of one attempt. An attempt that wrote nothing has no record. */
export interface OutputRecord {
  readonly attempt: number;
  readonly agent: AgentId;
  /** Number of pieces, or null if the agent has not reported the attempt's end. */
  readonly pieces: number | null;
  /** Number of leading pieces that a later attempt does not write again. */
  readonly kept: number;
  /** Exceptions from `kept`: the tries of steps that were not saved, each as the number of its first piece. */
  readonly unsaved?: readonly number[];
  /** The end of the log, if the handler threw. */
  readonly log: string | null;
  /** A fresh retry has dropped the saved values since, so all of it is written again. */
  readonly isDiscarded: boolean;
}

/** Consecutive pieces of one attempt. */
export interface OutputChunk {
  /** Numbers of its first and last piece. */
  readonly from: number;
  readonly to: number;
  /** The pieces as JSON, which only readers parse. */
  readonly text: string;
  /** The attempt's tries that were withdrawn after some of their pieces had been stored. */
  readonly withdrawn?: readonly number[];
}

/** Where a task's stored output ends. */
export interface StoredOutput extends Pick<OutputChunk, 'withdrawn'> {
  /** Of its last piece. */
  readonly attempt: number;
  readonly number: number;
  /** Attempts before this one may have written output that was not stored. */
  readonly since: number;
  /** A fresh retry has withdrawn the output up to this attempt. */
  readonly discarded: number;
}

export const outputRow = rowOf<OutputRecord>('the output of an attempt', {
  attempt: column.count,
  agent: column.text<AgentId>(),
  pieces: column.numberOrNull,
  kept: column.count,
  log: column.textOrNull(),
  isDiscarded: column.flag,
  unsaved: column.added(),
});

export function outputOf(
  { output }: { readonly output?: readonly OutputRecord[] },
  attempt: number,
): OutputRecord | undefined {
  return output?.find((each) => each.attempt === attempt);
}
