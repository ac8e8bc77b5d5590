/** What the archiver asks of each kind of record. */
import type { Coroutine } from '../../../coroutine.ts';
import type { ArchiveRow } from '../../../domain/archive/rows.ts';
import type { DecisionContext } from '../../../domain/base/decision.ts';
import type { LedgerEvent } from '../../../domain/base/events.ts';

export interface Leaving {
  readonly row: ArchiveRow;
  /** Whether the record is as the row has it, and may still go. Asked right before the event, in the entry that has it. */
  isCurrent(context: DecisionContext): boolean;
}

export interface RowSource {
  /** Called after the event has been applied. */
  observe(event: LedgerEvent): void;
  /** Asked after each commit, so it must be cheap. */
  isDue(): boolean;
  /** The next rows, oldest first. Each must fit into a block. Their records stay in the state, and are offered again if the write fails. */
  take(): Coroutine<Leaving[]>;
}
