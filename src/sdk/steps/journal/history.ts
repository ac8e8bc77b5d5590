/**
 * The ends that earlier attempts recorded, and the order in which a replay delivers them. An end is held back only for earlier ends of
 * work that ran beside it, so a deployment may add, remove and reorder steps that run one after the other.
 */
import { isStepKind, recordKinds, isWait } from '../../../domain/workflows/step-kinds.ts';
import { Heap } from '../../../lib/heap.ts';
import type { SavedValue } from '../../../runtime/agent/workflows/workflow-attempt.ts';
import type { Operation, Settlement } from './operation.ts';

/** A node in the list of undelivered ends, which is sorted by order. */
export interface RecordedEnd {
  readonly saved: SavedValue;
  readonly order: number;
  readonly after: number;
  /** A step that ran beside it has no end, and so runs again. */
  isBesideCutOff: boolean;
  isListed: boolean;
  previous: RecordedEnd | null;
  next: RecordedEnd | null;
  /** Null until the handler asks for it. */
  operation: Operation | null;
  /** Null until it is known: a schema may be asynchronous. */
  outcome: Settlement | null;
}

/** Later than every other value of 0.3.0, in which a sleep never ended beside a running step. */
const EARLIER_SLEEP_ORDER = -0.5;

export class History {
  /** The highest order that is recorded. */
  readonly lastOrder: number = 0;
  /** Whether any value has a journal entry. */
  readonly hasEntries: boolean = false;
  readonly hasFailures: boolean = false;
  /** The order of the first end that threw `Cancelled`, if any. */
  readonly cancelledOrder: number | null = null;
  /** Recorded waits without an end that the handler has not asked for. */
  readonly unaskedWaits = new Map<string, SavedValue>();
  /** Ends that the handler has not asked for, and that do not count as removed. */
  unasked = 0;
  readonly #ends = new Map<string, RecordedEnd>();
  readonly #asked = new Heap<RecordedEnd>((a, b) => a.order < b.order);
  #last: RecordedEnd | null = null;
  #besideCutOff = 0;
  readonly #hasOpenWaits: boolean;

  constructor(saved: ReadonlyMap<string, SavedValue>) {
    const lastEnds = new Map<string, number>();
    let position = -saved.size - 1;
    for (const [name, each] of saved) {
      const { kind, journal } = each;
      position += 1;
      this.hasEntries ||= journal !== undefined;
      this.hasFailures ||= kind === recordKinds.failure;
      if (!isStepKind(kind) && kind !== recordKinds.failure) continue;
      if (journal === undefined) {
        const order = kind === 'sleep' ? EARLIER_SLEEP_ORDER : position;
        this.#add(name, each, order, order);
      } else if (journal.order === undefined) {
        if (isWait(kind) && journal.mark === undefined) this.unaskedWaits.set(name, each);
      } else {
        this.lastOrder = Math.max(this.lastOrder, journal.order);
        if (journal.isInner === true) continue;
        if (journal.mark === 'cancelled')
          this.cancelledOrder = Math.min(this.cancelledOrder ?? Infinity, journal.order);
        const step = journal.of ?? name;
        lastEnds.set(step, Math.max(lastEnds.get(step) ?? 0, journal.order));
        this.#add(name, each, journal.order, journal.after);
      }
    }
    this.#hasOpenWaits = this.unaskedWaits.size > 0;
    for (const end of [...this.#ends.values()].sort((a, b) => a.order - b.order)) {
      const beside = end.saved.journal?.beside;
      end.isBesideCutOff = beside !== undefined && (lastEnds.get(beside) ?? 0) < end.order;
      this.#besideCutOff += Number(end.isBesideCutOff);
      end.previous = this.#last;
      if (this.#last !== null) this.#last.next = end;
      this.#last = end;
    }
  }

  /** The highest order that has yet to be delivered, or 0. */
  get pendingOrder(): number {
    return Math.max(0, this.#last?.order ?? 0);
  }

  /** Whether an earlier attempt got further than the end of this order. */
  hasMoreAfter(order: number): boolean {
    return this.#hasOpenWaits || !this.isAtEnd(order);
  }

  /** Whether no later end than this remains to be delivered. */
  isAtEnd(order: number): boolean {
    return this.#last === null || (order > 0 && this.#last.order <= order);
  }

  /** Whether the handler has asked for an end that it has not been given. */
  get hasAsked(): boolean {
    return this.#asked.size > 0;
  }

  /** Whether a step that runs again must let undelivered ends go first. */
  get holdsRepeatedSteps(): boolean {
    return this.#besideCutOff > 0;
  }

  /** Registers that the handler asks for this end. Returns null if it already counts as removed. */
  ask(name: string, operation: Operation): RecordedEnd | null {
    const end = this.#ends.get(name);
    if (end?.isListed !== true) return null;
    end.operation = operation;
    this.unasked -= 1;
    this.#asked.push(end);
    return end;
  }

  /** Registers that the handler asks for a record that is not an end. */
  askOpen(name: string): void {
    this.unaskedWaits.delete(name);
    const end = this.#ends.get(name);
    if (end?.isListed === true) this.#remove(end);
  }

  /** The end to deliver next, or null if every end that was asked for is held back. */
  peek(): RecordedEnd | null {
    const first = this.#asked.peek();
    if (first === undefined || isFree(first)) return first ?? null;
    // A step that a deployment has added may lead to the work that the first one waits for.
    return [...this.#asked.values()].find(isFree) ?? null;
  }

  delivered(end: RecordedEnd): void {
    if (this.#asked.peek() === end) this.#asked.pop();
    else this.#asked.keep((each) => each !== end);
    this.#remove(end);
  }

  /** Gives up on the work that holds back the first end that was asked for. */
  removeBlockers(): void {
    const first = this.#asked.peek();
    while (first !== undefined && first.previous !== null && !isFree(first)) this.#remove(first.previous);
  }

  /** Gives up on the ends after this order. Call it only while none is asked for. */
  removeAfter(order: number): void {
    while (this.#last !== null && this.#last.order > order) this.#remove(this.#last);
  }

  /** Call when the handler has returned, and so asks for nothing more. */
  removeUnasked(): void {
    for (const end of this.#ends.values()) if (end.isListed && end.operation === null) this.#remove(end);
    this.unaskedWaits.clear();
  }

  #add(name: string, saved: SavedValue, order: number, after: number): void {
    const links = { isListed: true, previous: null, next: null };
    this.#ends.set(name, {
      saved,
      order,
      after,
      isBesideCutOff: false,
      ...links,
      operation: null,
      outcome: null,
    });
    this.unasked += 1;
  }

  #remove(end: RecordedEnd): void {
    const { previous, next } = end;
    if (previous !== null) previous.next = next;
    if (next === null) this.#last = previous;
    else next.previous = previous;
    end.isListed = false;
    this.#besideCutOff -= Number(end.isBesideCutOff);
    if (end.operation === null) this.unasked -= 1;
  }
}

function isFree({ previous, after }: RecordedEnd): boolean {
  return previous === null || previous.order <= after;
}
