/**
 * Compares what clients were told with the ledger, in whichever order the two arrive. A task is forgotten once both sides are
 * complete and agree, so memory grows only with open tasks.
 *
 * Each task has a unique number, its mark, which its result repeats. The mark reveals a task that is stored twice, and a result
 * that belongs to another task.
 */
import { Bitmap } from '../../src/lib/bitmap.ts';
import type { Entry, EventOf, LedgerEvent } from '../../src/domain/base/events.ts';
import type { EndStatus } from '../../src/domain/base/state.ts';
import type { Start } from '../support/agent-process.ts';
import { Executions } from './executions.ts';
import { fromJsonText } from '../../src/wire/encoding/json-text.ts';
import { isLargeValue } from '../../src/domain/base/stored-value.ts';
import { Workflows } from './workflows.ts';
import { Finding, type Check } from './finding.ts';
import { orderHandlers } from '../archive/support/repeated-orders.ts';

export type PublicEvent =
  | { readonly kind: 'accepted'; readonly mark: number; readonly id: string }
  | {
      readonly kind: 'ended';
      readonly id: string;
      readonly status: EndStatus;
      /** What a completed task returned. */
      readonly result: unknown;
    }
  /** An instance has answered the request with this number, and has taken these. */
  | {
      readonly kind: 'answered';
      readonly id: string;
      readonly number: number;
      readonly numbers: readonly number[];
    }
  | { readonly kind: 'opened'; readonly id: string }
  | { readonly kind: 'decided'; readonly id: string; readonly outcome: string };

/** One side's view of a task; undefined until that side reports it. */
interface TaskAccount {
  mark?: number;
  acceptedMark?: number;
  end?: string;
  toldEnd?: string;
}

interface ProposalAccount {
  isOpened: boolean;
  isAcknowledged: boolean;
  outcome?: string;
  toldOutcome?: string;
}

export interface AuditFigures {
  readonly submitted: number;
  readonly ended: number;
  readonly proposalsOpened: number;
  readonly proposalsDecided: number;
  readonly terms: number;
  readonly entries: number;
  /** Attempts whose handlers started. */
  readonly started: number;
  /** Workflows that completed. */
  readonly workflows: number;
  /** Those of them with large values, and how often a task moved to the value stream. */
  readonly archives: number;
  readonly movedOut: number;
  /** Runs and keys that moved to the archive, and that came back. */
  readonly archived: number;
  readonly recalled: number;
  /** Requests that instances have answered. */
  readonly answered: number;
}

export class Audit {
  readonly #tasks = new Map<string, TaskAccount>();
  readonly #proposals = new Map<string, ProposalAccount>();
  readonly #marks = new Bitmap();
  readonly #executions = new Executions();
  readonly #workflows = new Workflows();
  readonly #lost = new Finding('acknowledged tasks that the ledger does not have');
  readonly #unended = new Finding('tasks of the ledger that have not ended');
  readonly #again = new Finding('tasks with two outcomes');
  readonly #twice = new Finding('tasks that are in the ledger twice');
  readonly #swapped = new Finding('results that belong to another task');
  readonly #redecided = new Finding('proposals with two decisions');
  readonly #differently = new Finding('reported outcomes and decisions that differ from the ledger');
  readonly #lostProposals = new Finding('acknowledged proposals that the ledger does not have');
  readonly #unclosed = new Finding('proposals that have not closed');
  readonly #oldTerms = new Finding('entries of an old term after a newer term-start');
  readonly #doubleTerms = new Finding('terms that started twice');
  readonly #miscounted = new Finding('answers of instances that have lost, repeated or reordered an event');
  #answered = 0;
  readonly #counts = {
    submitted: 0,
    ended: 0,
    opened: 0,
    decided: 0,
    terms: 0,
    entries: 0,
    archived: 0,
    recalled: 0,
  };
  #term = 0;

  get figures(): AuditFigures {
    const { submitted, ended, opened, decided, terms, entries, archived, recalled } = this.#counts;
    const started = this.#executions.heard;
    return {
      submitted,
      ended,
      proposalsOpened: opened,
      proposalsDecided: decided,
      terms,
      entries,
      started,
      workflows: this.#workflows.completed,
      archives: this.#workflows.archives,
      movedOut: this.#workflows.movedOut,
      archived,
      recalled,
      answered: this.#answered,
    };
  }

  /** Records a handler start that an agent's process reported. */
  started(start: Start): void {
    this.#executions.started(start);
  }

  told(told: PublicEvent): void {
    switch (told.kind) {
      case 'accepted':
        this.#task(told.id).acceptedMark = told.mark;
        return this.#settle(told.id);
      case 'ended':
        this.#task(told.id).toldEnd = endOf(told.status, told.result);
        return this.#settle(told.id);
      case 'answered':
        this.#answered += 1;
        if (told.numbers.length !== told.number + 1 || told.numbers.some((each, i) => each !== i))
          this.#miscounted.note(`instance ${told.id} has ${told.numbers.join()} after ${told.number}`);
        return;
      case 'opened':
        this.#proposal(told.id).isAcknowledged = true;
        return;
      case 'decided':
        this.#proposal(told.id).toldOutcome = told.outcome;
        return this.#compareDecision(told.id);
    }
  }

  /** A process of this agent has ended. */
  died(agent: string): void {
    this.#executions.died(agent);
  }

  /** Call in ledger order. */
  entry(sequence: number, entry: Entry): void {
    this.#counts.entries += 1;
    const isStart = entry.events[0]?.type === 'term.started';
    if (entry.term < this.#term)
      this.#oldTerms.note(`entry ${sequence}: term ${entry.term} after ${this.#term}`);
    if (isStart && entry.term === this.#term) this.#doubleTerms.note(`entry ${sequence}: term ${entry.term}`);
    if (isStart) this.#counts.terms += 1;
    this.#term = Math.max(this.#term, entry.term);
    for (const event of entry.events) this.#event(sequence, event);
    this.#executions.entry(sequence, entry);
  }

  /** The final checks. Call once the ledger is idle and every entry has been passed in. */
  report(): readonly Check[] {
    for (const [id, { mark, acceptedMark, end, toldEnd }] of this.#tasks) {
      if (end === undefined && toldEnd !== undefined)
        this.#differently.note(`task ${id} was reported as ${toldEnd} but has not ended`);
      if (mark === undefined && acceptedMark !== undefined)
        this.#lost.note(`task ${id}, mark ${acceptedMark}`);
      else if (mark !== undefined && end === undefined) this.#unended.note(`task ${id}, mark ${mark}`);
    }
    for (const [id, { isOpened, outcome, toldOutcome }] of this.#proposals) {
      if (outcome === undefined && toldOutcome !== undefined)
        this.#differently.note(`proposal ${id} was reported as ${toldOutcome} but is not decided`);
      if (!isOpened) this.#lostProposals.note(`proposal ${id}`);
      else if (outcome === undefined) this.#unclosed.note(`proposal ${id}`);
    }
    const findings = [
      this.#lost,
      this.#unended,
      this.#again,
      this.#twice,
      this.#swapped,
      this.#redecided,
      this.#differently,
      this.#lostProposals,
      this.#unclosed,
      this.#oldTerms,
      this.#doubleTerms,
      this.#miscounted,
    ];
    return [
      ...findings.map((finding) => finding.check()),
      ...this.#executions.checks(),
      ...this.#workflows.checks(),
    ];
  }

  #event(sequence: number, event: LedgerEvent): void {
    this.#workflows.event(event);
    switch (event.type) {
      case 'task.submitted': {
        this.#counts.submitted += 1;
        const { id, payload } = event.task;
        const mark = markIn(payload);
        // The tasks of a schedule share one mark. The history checker finds a tick that has two.
        // Children have the mark of their parent, and the bank's accounts and the repeated orders have none.
        if (
          event.task.tick === undefined &&
          event.task.parent === undefined &&
          event.task.type !== 'account' &&
          !(event.task.type in orderHandlers)
        ) {
          if (this.#marks.has(mark)) this.#twice.note(`entry ${sequence}: mark ${mark}, again as task ${id}`);
          this.#marks.set(mark);
        }
        this.#task(id).mark = mark;
        return this.#settle(id);
      }
      case 'task.completed':
        this.#compareMark(event.id, event.result);
        return this.#end(sequence, event.id, endOf('completed', fromJsonText(event.result)));
      case 'task.failed':
        return this.#end(sequence, event.id, endOf('failed', null));
      case 'task.cancelled':
        return this.#end(sequence, event.id, endOf('cancelled', null));
      case 'archive.written':
        this.#counts.archived += event.block.liveRows;
        return;
      case 'archive.recalled':
        this.#counts.recalled += 1;
        return;
      case 'proposal.opened':
        this.#counts.opened += 1;
        this.#proposal(event.proposal.id).isOpened = true;
        return;
      case 'proposal.decided':
        return this.#decided(sequence, event);
      default:
        return;
    }
  }

  /** A settled task has been forgotten, so an unknown task counts as having a second outcome. */
  #end(sequence: number, id: string, end: string): void {
    const task = this.#tasks.get(id);
    if (task?.mark === undefined || task.end !== undefined) {
      this.#again.note(`entry ${sequence}: task ${id} is ${end}, and had ended before, or never begun`);
      return;
    }
    this.#counts.ended += 1;
    task.end = end;
    this.#settle(id);
  }

  /** Checks that a result belongs to its task. A task that is unknown is reported by another finding. */
  #compareMark(id: string, result: unknown): void {
    const mark = this.#tasks.get(id)?.mark;
    if (mark !== undefined && !Object.is(markIn(result), mark))
      this.#swapped.note(`task ${id}, mark ${mark}: ${JSON.stringify(result)}`);
  }

  #decided(sequence: number, { id, outcome }: EventOf<'proposal.decided'>): void {
    const proposal = this.#proposal(id);
    if (proposal.outcome !== undefined)
      this.#redecided.note(`entry ${sequence}: proposal ${id} is ${outcome}, and was ${proposal.outcome}`);
    this.#counts.decided += 1;
    proposal.outcome = outcome;
    this.#compareDecision(id);
  }

  #settle(id: string): void {
    const { mark, acceptedMark, end, toldEnd } = this.#task(id);
    if (mark !== undefined && acceptedMark !== undefined && mark !== acceptedMark)
      this.#differently.note(`task ${id} was acknowledged for mark ${acceptedMark} and has mark ${mark}`);
    if (end === undefined || toldEnd === undefined) return;
    if (end !== toldEnd) this.#differently.note(`task ${id} was told ${toldEnd} and is ${end}`);
    if (acceptedMark !== undefined) this.#tasks.delete(id);
  }

  #compareDecision(id: string): void {
    const { outcome, toldOutcome } = this.#proposal(id);
    if (outcome === undefined || toldOutcome === undefined || outcome === toldOutcome) return;
    this.#differently.note(`proposal ${id} was told ${toldOutcome} and is ${outcome}`);
  }

  #task(id: string): TaskAccount {
    const known = this.#tasks.get(id) ?? {};
    this.#tasks.set(id, known);
    return known;
  }

  #proposal(id: string): ProposalAccount {
    const known = this.#proposals.get(id) ?? { isOpened: false, isAcknowledged: false };
    this.#proposals.set(id, known);
    return known;
  }
}

/** NaN if it has none. */
function markIn(payload: unknown): number {
  if (isLargeValue(payload)) return Number(/"mark":(\d+)/.exec(payload.preview)?.[1]);
  return Number((fromJsonText(payload) as { readonly mark?: unknown } | null)?.mark);
}

function endOf(status: EndStatus, result: unknown): string {
  return status === 'completed' ? `completed with ${JSON.stringify(result)}` : status;
}
