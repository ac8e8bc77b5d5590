/**
 * Holds a request until none of the records that it names is in the archive, so that its decision can take a record that is not in memory
 * for absent. The last look and the decision are in the same tick.
 *
 * A request that needs no recall passes at once, unless an earlier one of its sender waits for the same task. A request is refused with a
 * retryable code if a block cannot be read, or if it has waited too long. In the second case its recall goes on, so that a repeat passes.
 */
import {
  addressesOf,
  addressOf,
  addressOfName,
  type ArchiveAddress,
  type Lookup,
} from '../../../domain/archive/addresses.ts';
import type { Refusal } from '../../../domain/base/decision.ts';
import { problem, type Problem } from '../../../domain/base/errors.ts';
import type { TaskId } from '../../../domain/base/ids.ts';
import { peekLatestOf } from '../../../domain/workflows/chains.ts';
import { getOrMake } from '../../../lib/get-or-make.ts';
import { Timeout } from '../../messaging/timeout.ts';
import { LookupCheck } from './lookup-check.ts';
import { Recalls, tooManyRecalls, type RecallingLeader } from './recalls.ts';
import { RefusedCommits } from '../requests/refused-commits.ts';
import type { Report, ReportAnswer } from '../../../domain/reports/decide-reports.ts';
import type { ArchiveRow } from '../../../domain/archive/rows.ts';
import { answerTo, type Coroutine } from '../../../coroutine.ts';
import { isCold } from '../../../domain/base/cold-tasks.ts';

export interface GatedRequest {
  /** Asked again after each recall, since one record can lead to another. */
  readonly addresses: () => readonly Lookup[];
  /** Null if the request needs no order with others. */
  readonly sender: string | null;
  readonly bytes: number;
  readonly waitMs: number;
  /** Called unless it is passed or refused at once. */
  readonly onWaiting?: () => void;
  /** One of the two is called, unless the term ends first. */
  readonly pass: (declared: readonly Lookup[]) => void;
  readonly refuse: (why: Problem) => void;
}

interface Waiter {
  readonly request: GatedRequest;
  /** One for each task that it names. */
  readonly lines: readonly string[];
  readonly timeout: Timeout;
  recalls: number;
  isRecalling: boolean;
  failure: Problem | null;
}

const WAITERS_MAX = 10_000;
const WAITING_BYTES_MAX = 33_554_432;
/** A request needs a second recall if a recalled record names another, and more only if it races with the archiver. */
const RECALLS_MAX = 4;

const beingRead = problem('LIMIT_REACHED', 'a task or key is being read from the archive; retry later');
const notYet: Refusal = { kind: 'refused', problem: beingRead };

export class Gate {
  readonly check: LookupCheck;
  readonly #leader: RecallingLeader;
  readonly #recalls: Recalls;
  readonly #waiters = new Set<Waiter>();
  #waitingBytes = 0;
  /** By sender and task, in the order of arrival. */
  readonly #lines = new Map<string, Set<Waiter>>();
  /** The waiters that may be able to go on. */
  readonly #due = new Set<Waiter>();
  #isAdvancing = false;
  /** The lookups of refused decisions. Their recalls begin afterwards, so that no event falls into a decision. */
  readonly #refused: (readonly Lookup[])[] = [];
  readonly #soon: Timeout;
  readonly #refusedCommits: RefusedCommits;

  constructor(leader: RecallingLeader) {
    this.#leader = leader;
    this.#recalls = new Recalls(leader);
    this.#soon = new Timeout(leader.options.clock);
    this.#refusedCommits = new RefusedCommits(leader.options.clock);
    this.check = new LookupCheck(leader, this.#recalls, (lookups) => this.#refuseAndRecall(lookups));
  }

  /** If true, a request need not `enter`. */
  get isUnused(): boolean {
    return this.#leader.state.blocks.size === 0 && this.#waiters.size === 0;
  }

  /** Whether a request needs this record to stay in memory. */
  isWanted(row: ArchiveRow): boolean {
    return addressesOf(row).some((address) => this.#recalls.isWanted(address));
  }

  /** For the leader's own work. Returns why a record cannot be recalled now, or null. */
  recall(lookups: readonly Lookup[]): Coroutine<Problem | null> {
    return answerTo((done) =>
      this.#recalls.start(lookups, (failure) => {
        done(failure);
        return true;
      }),
    );
  }

  enter(request: GatedRequest): void {
    const lookups = request.addresses();
    const isBehind =
      this.#lines.size > 0 && this.#linesOf(request, lookups).some((line) => this.#lines.has(line));
    if (!isBehind && this.#areAtHand(lookups)) request.pass(lookups);
    else if (this.#waiters.size >= WAITERS_MAX || this.#waitingBytes >= WAITING_BYTES_MAX)
      request.refuse(tooManyRecalls);
    else this.#add(request, this.#linesOf(request, lookups));
  }

  /** Runs the decision about one report of a request. That asks `refusalOf` for what its changes name. */
  decideReport(report: Report, decide: () => ReportAnswer): ReportAnswer {
    if (report.kind !== 'saved') return this.check.ofRequest([], decide);
    const earlier = this.#refusedCommits.refusalOf(report);
    if (earlier !== null) return earlier;
    const answer = this.check.ofRequest([], decide);
    if (typeof answer !== 'string' && answer.problem.code === 'LIMIT_REACHED')
      this.#refusedCommits.add(report, answer);
    return answer;
  }

  /** `DecisionContext.refusalOfArchived`. */
  readonly refusalOf = (addresses: () => readonly Lookup[]): Refusal | null => {
    if (this.#leader.state.blocks.size === 0) return null;
    const lookups = addresses();
    if (!this.#areAtHand(lookups)) return this.#refuseAndRecall(lookups);
    this.check.declare(lookups);
    return null;
  };

  /** Call when the state has settled. */
  resume(): void {
    this.#recalls.resume();
    this.#advanceDue();
  }

  close(): void {
    for (const { timeout } of this.#waiters) timeout.clear();
    this.#soon.clear();
  }

  #areAtHand(lookups: readonly Lookup[]): boolean {
    return !lookups.some((lookup) => this.#recalls.mayBeArchived(lookup));
  }

  #refuseAndRecall(lookups: readonly Lookup[]): Refusal {
    this.#refused.push(lookups);
    if (!this.#soon.isSet)
      this.#soon.set(0, () => {
        for (const each of this.#refused.splice(0)) this.#recalls.start(each, () => false);
      });
    return notYet;
  }

  /** An id also stands in the line of its task's name, so that a cancellation does not overtake a call. */
  #linesOf({ sender }: GatedRequest, lookups: readonly Lookup[]): string[] {
    if (sender === null) return [];
    const addresses = new Set<ArchiveAddress>();
    for (const lookup of lookups) {
      if ('key' in lookup) continue;
      addresses.add(addressOf(lookup));
      const named = 'id' in lookup ? this.#addressOfNameOf(lookup.id as TaskId) : undefined;
      if (named !== undefined) addresses.add(named);
    }
    return Array.from(addresses, (address) => `${sender} ${address}`);
  }

  #addressOfNameOf(id: TaskId): ArchiveAddress | undefined {
    const { state, options } = this.#leader;
    if (isCold(state, id)) return options.directoryLoader.directory.coldNameOf(id);
    const spec = peekLatestOf(state, id)?.spec;
    return spec?.options?.name === undefined ? undefined : addressOfName(spec.type, spec.options.name);
  }

  #add(request: GatedRequest, lines: readonly string[]): void {
    const timeout = new Timeout(this.#leader.options.clock);
    const waiter: Waiter = { request, lines, timeout, recalls: 0, isRecalling: false, failure: null };
    this.#waiters.add(waiter);
    this.#waitingBytes += request.bytes;
    for (const line of lines) getOrMake(this.#lines, line, () => new Set()).add(waiter);
    timeout.set(request.waitMs, () => this.#wake(waiter, beingRead));
    this.#wake(waiter, null);
    if (this.#waiters.has(waiter)) request.onWaiting?.();
  }

  #remove(waiter: Waiter): void {
    this.#waiters.delete(waiter);
    this.#waitingBytes -= waiter.request.bytes;
    waiter.timeout.clear();
    for (const line of waiter.lines) {
      this.#lines.get(line)?.delete(waiter);
      const next = this.#firstIn(line);
      if (next === undefined) this.#lines.delete(line);
      else this.#due.add(next);
    }
  }

  #firstIn(line: string): Waiter | undefined {
    const [first] = this.#lines.get(line) ?? [];
    return first;
  }

  #wake(waiter: Waiter, failure: Problem | null): void {
    waiter.failure ??= failure;
    this.#due.add(waiter);
    this.#advanceDue();
  }

  /** The loop also visits the waiters that become due during it, so a long line needs no recursion. */
  #advanceDue(): void {
    if (this.#isAdvancing || this.#leader.requestQueue.isSettling) return;
    this.#isAdvancing = true;
    for (const waiter of this.#due) {
      this.#due.delete(waiter);
      if (this.#waiters.has(waiter)) this.#leader.whileLeading('the gate', () => this.#advance(waiter));
    }
    this.#isAdvancing = false;
  }

  #advance(waiter: Waiter): void {
    const { request, failure } = waiter;
    if (failure !== null) {
      this.#remove(waiter);
      request.refuse(failure);
      return;
    }
    if (waiter.isRecalling) return;
    const lookups = request.addresses();
    if (!this.#areAtHand(lookups)) this.#recallFor(waiter, lookups);
    else if (waiter.lines.every((line) => this.#firstIn(line) === waiter)) {
      this.#remove(waiter);
      request.pass(lookups);
    }
  }

  #recallFor(waiter: Waiter, lookups: readonly Lookup[]): void {
    if (waiter.recalls === RECALLS_MAX) {
      this.#wake(waiter, beingRead);
      return;
    }
    waiter.recalls += 1;
    waiter.isRecalling = true;
    this.#recalls.start(lookups, (failure) => {
      if (!this.#waiters.has(waiter)) return false;
      waiter.isRecalling = false;
      this.#wake(waiter, failure);
      return true;
    });
  }
}
