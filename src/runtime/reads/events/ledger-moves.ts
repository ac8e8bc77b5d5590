/**
 * Recent statechart transitions of members, tasks and proposals. Only the latest events are kept; their states are derived on
 * request, because most are never viewed.
 */
import { charts, statePaths } from '../../../../actors/table.ts';
import { proposalGuards } from '../../../domain/votes/apply-proposal.ts';
import { taskGuards } from '../../../domain/fleet/apply-task.ts';
import { keepsStatus, memberOf, taskOf, type Entry, type LedgerEvent } from '../../../domain/base/events.ts';
import { proposalOf } from '../../../domain/fleet/event-table.ts';
import { follow, type EventGuards } from '../../../domain/base/transitions.ts';
import { MOVES_MAX, type LedgerChart, type MoveView } from '../../../wire/views/protocol-charts.ts';
import { lineOf, sentenceOf, type Names, type Written } from './event-lines.ts';

interface Kept {
  readonly event: LedgerEvent;
  readonly id: string;
  readonly written: Written;
}

/** Maximum events kept in total. */
const KEPT_MAX = 50_000;
const guards: Readonly<Record<LedgerChart, EventGuards>> = {
  member: {},
  task: taskGuards,
  proposal: proposalGuards,
};

export class LedgerMoves {
  /** A ring buffer. */
  readonly #kept: Kept[] = [];
  #added = 0;

  add(entry: Entry, sequence: number): void {
    const { at, term, leader } = entry;
    const written: Written = { entry: { at, term, leader }, sequence };
    for (const event of entry.events) {
      const id = idOf(event);
      if (id === null) continue;
      this.#kept[this.#added % KEPT_MAX] = { event: withoutValues(event), id, written };
      this.#added += 1;
    }
  }

  /** Call after a gap in the entries. */
  clear(): void {
    this.#kept.length = 0;
    this.#added = 0;
  }

  /** The newest first. */
  of(kind: LedgerChart, id: string, names: Names): MoveView[] {
    const moves: MoveView[] = [];
    const pathOf = (state: string): string => statePaths[kind][state] ?? state;
    let state: string | null = null;
    for (const { event, written } of this.#about(kind, id)) {
      const from = stateBefore(kind, state, event);
      const to = stateAfter(kind, from, event);
      if (to !== from) {
        moves.push({
          at: written.entry.at,
          event: event.type,
          from: from === null ? null : pathOf(from),
          to: pathOf(to),
          detail: sentenceOf(lineOf(event, written, names)),
          sequence: written.sequence,
        });
      }
      state = to;
    }
    return moves.reverse().slice(0, MOVES_MAX);
  }

  /** Oldest first. */
  #about(kind: LedgerChart, id: string): Kept[] {
    const found: Kept[] = [];
    for (let each = Math.max(0, this.#added - KEPT_MAX); each < this.#added; each += 1) {
      const kept = this.#kept[each % KEPT_MAX];
      if (kept?.id === id && isOf(kind, kept.event)) found.push(kept);
    }
    return found;
  }
}

/** The id of the member, task or proposal whose chart the event drives, or null. */
function idOf(event: LedgerEvent): string | null {
  if (keepsStatus(event)) return null;
  return taskOf(event) ?? memberOf(event) ?? proposalOf(event);
}

function isOf(kind: LedgerChart, { type }: LedgerEvent): boolean {
  return type.startsWith(`${kind}.`);
}

/** Drops user data, which may be large and is not needed for a transition. */
function withoutValues(event: LedgerEvent): LedgerEvent {
  switch (event.type) {
    case 'task.submitted':
      return { ...event, task: { ...event.task, payload: 'null' } };
    case 'task.completed':
      return { ...event, result: 'null' };
    case 'proposal.opened':
      return { ...event, proposal: { ...event.proposal, data: null } };
    default:
      return event;
  }
}

/** Null if unknown: earlier entries may be missing, and an agent may rejoin under a forgotten id. */
function stateBefore(kind: LedgerChart, last: string | null, { type }: LedgerEvent): string | null {
  const { table, initial } = charts[kind];
  return [last, initial].find((state) => state !== null && table[state]?.[type] !== undefined) ?? null;
}

/** If the previous state is unknown, any state with a transition for the event gives the target. */
function stateAfter(kind: LedgerChart, before: string | null, event: LedgerEvent): string {
  const chart = charts[kind];
  const any = Object.keys(chart.table).find((state) => chart.table[state]?.[event.type] !== undefined);
  return follow(chart, guards[kind], { what: kind, status: before ?? any ?? chart.initial }, event);
}
