/**
 * The messages that a method has sent to actors, and that leave with its state. The leader has checked each of them, and its record has the
 * mark `held`. A replay takes the message from the method's code again, as it does the state. The write that sends a message before the
 * end of its call also stores its record without the mark.
 *
 * What follows a wait or a `start` may depend on the messages, so they leave in the write that begins it, and stay held if that is refused.
 * What follows a caught failure may undo the effects of steps. In both cases nothing is held from there on.
 */
import { SENDS_MAX } from '../../../domain/base/workflow-bounds.ts';
import { isWait, recordKinds } from '../../../domain/workflows/step-kinds.ts';
import { isSameJson } from '../../../lib/same-json.ts';
import { toJsonText } from '../../../wire/encoding/json-text.ts';
import type { Changes } from '../../../wire/messages/workflows.ts';
import type { AttemptParts } from './attempt-parts.ts';
import { merged } from './merged-changes.ts';
import { forever, type Operation, type Value } from './operation.ts';

export type ReportedSend = NonNullable<Changes['sends']>[number];

interface Held {
  readonly operation: Operation;
  readonly outgoing: ReportedSend;
  /** Undefined until its end has a place in the history. */
  record: Value | undefined;
}

interface Batch {
  readonly held: Held[];
  bytes: number;
}

/** Upper bound of what the leader adds to a message and the task that it may start, without what they carry. */
const ADDED_BYTES = 600;
/** The share of a report that the messages may take beside the state and the answer. */
const LAST_SHARE = 1 / 3;

/**
 * - `holding`: messages to actors are held.
 * - `passing`: the method has gone on from a refusal. The held messages stay, but a later one may be a compensation, and leaves at once.
 * - `released`: every message leaves at once.
 * - `rejected`: the method has thrown, so the work that it has left behind releases nothing.
 */
type Phase = 'holding' | 'passing' | 'released' | 'rejected';

/** Whether the held messages leave with an operation of this kind. */
export function carriesSends(kind: string): boolean {
  return kind === 'start' || isWait(kind);
}

export class HeldSends {
  readonly #parts: Pick<AttemptParts, 'attempt' | 'outbox' | 'recorder'>;
  readonly #held = new Map<string, Held>();
  /** The operations whose errors the method has been given. */
  readonly #failed: Operation[] = [];
  #phase: Phase = 'holding';
  /** Resolves when the next operation of `inOrder` may run. Null if it may at once. */
  #queue: Promise<unknown> | null = null;

  constructor(parts: Pick<AttemptParts, 'attempt' | 'outbox' | 'recorder'>) {
    this.#parts = parts;
  }

  /** A replay does not run a step's function, and so could not take a message from there. */
  mayHold({ scope }: Operation): boolean {
    return (this.#phase === 'holding' || this.#phase === 'rejected') && scope === null;
  }

  /** Whether this open operation is a message that a rejection would discard. */
  wouldDiscard(operation: Operation): boolean {
    const { name, state, saved, behaviour } = operation;
    const isUndecided = state === 'running' && saved === undefined && behaviour.isToActor === true;
    return this.#held.has(name) || (isUndecided && this.mayHold(operation));
  }

  /** Until the release, each send, start or request waits for the leader's reply to the one before. So none overtakes a held message. */
  inOrder<Result>(operation: Operation, run: () => Promise<Result>): Promise<Result> {
    const previous = this.#queue;
    if (previous === null && this.#phase === 'released') return run();
    if (previous !== null) operation.behaviour.readAhead?.();
    return new Promise((resolve) => {
      const take = async (): Promise<unknown> => {
        const result = operation.isOpen ? run() : forever();
        resolve(result);
        return operation.isOpen && this.#phase !== 'released' && (await Promise.allSettled([result]));
      };
      const queue = (previous?.then(take) ?? take()).then(() => {
        if (this.#queue === queue) this.#queue = null;
      });
      this.#queue = queue;
    });
  }

  hold(operation: Operation, outgoing: ReportedSend, record?: Value): void {
    this.#held.set(operation.name, { operation, outgoing, record });
    if (this.#phase === 'released') this.release();
  }

  /** Call with each record, before it is stored. Its message may have left since the operation ended. */
  recorded(record: Value): void {
    if (record.journal?.mark !== 'held') return;
    const held = this.#held.get(record.name);
    if (held === undefined) Object.assign(record, withoutMark(record));
    else held.record = record;
  }

  failed(operation: Operation): void {
    this.#failed.push(operation);
  }

  /** Call before an operation runs or is replayed, with its record if it has one. */
  starting(operation: Operation, saved: { readonly kind?: string | undefined } | undefined): void {
    if (!this.#isHolding) return;
    const { kind, scope } = operation;
    const caught = scope === null ? this.#failed.filter((each) => each.isObserved) : [];
    if (caught.length > 0) this.#phase = 'passing';
    if (
      caught.some((each) => !each.isRefused) ||
      (kind === 'send' && !this.mayHold(operation) && this.#hasRecipientOf(operation)) ||
      (carriesSends(kind) && saved !== undefined && saved.kind !== recordKinds.failure)
    )
      this.release();
  }

  /**
   * Commits the changes that begin a start, request or `outcome`, and the held messages with them. Rejects like `commit`. While it runs,
   * `commit` must keep the messages from getting their records, which would say that they are still held.
   */
  async leaveWith(changes: Changes, commit: (changes: Changes) => Promise<void>): Promise<void> {
    if (!this.#isHolding) return commit(changes);
    const [batch, ...more] = this.#batches(LAST_SHARE * this.#parts.attempt.changesBytesMax);
    // The leader looks for an awaited task before it stores the message that may create it.
    if (more.length > 0 || this.#hasMessageTo(changes.awaits?.to)) {
      this.release();
      return commit(changes);
    }
    const held = batch?.held ?? [];
    this.#held.clear();
    try {
      await commit(
        held.length === 0 ? changes : merged([this.#changesOf(held, changes.sends?.[0]?.to), changes]),
      );
      this.#phase = 'released';
    } catch (error) {
      for (const each of held) this.#held.set(each.operation.name, each);
      throw error;
    } finally {
      if (this.#phase === 'released') this.release();
    }
  }

  /** Sends the held messages. `addChanges` adds what shares their write to the outbox, so that a refusal concerns both. */
  release(addChanges?: () => void): void {
    const { attempt, outbox } = this.#parts;
    const batches = this.#phase === 'rejected' ? [] : this.#batches(attempt.changesBytesMax);
    if (this.#isHolding) this.#phase = 'released';
    if (batches.length > 0) this.#held.clear();
    for (const [i, { held, bytes }] of batches.entries()) {
      if (i > 0) void outbox.flush();
      outbox.add(this.#changesOf(held), 'beforeEffects', bytes);
    }
    addChanges?.();
    if (batches.length > 0) void outbox.flush();
  }

  /** The method has cancelled this reminder since it set it. */
  cancelReminder(recipient: string | undefined, reminder: string): void {
    for (const [name, { operation, outgoing }] of this.#held)
      if (outgoing.reminder === reminder && operation.behaviour.recipient === recipient)
        this.#held.delete(name);
  }

  threw(): void {
    if (this.#isHolding) this.#phase = 'rejected';
  }

  get names(): string[] {
    return [...this.#held.keys()];
  }

  /**
   * Call when the call is certain to succeed. Returns the messages for its last write, after it has stored those that do not fit there.
   * `unstored`: the records that a replay needs before those of the messages.
   */
  async takeLast(unstored: readonly Value[]): Promise<readonly ReportedSend[]> {
    const { attempt } = this.#parts;
    const batches = this.#batches(LAST_SHARE * attempt.changesBytesMax).map(({ held }) =>
      this.#changesOf(held),
    );
    this.#held.clear();
    const last = batches.pop();
    if (batches.length > 0 && unstored.length > 0) await attempt.commit({ values: [...unstored] }, true);
    for (const changes of batches) await attempt.commit(changes, true);
    return last?.sends ?? [];
  }

  /** The records of the held messages as they are once those have left. */
  recordsAfterSending(): Value[] {
    return Array.from(this.#held.values(), (each) => this.#recordAfterSending(each));
  }

  get #isHolding(): boolean {
    return this.#phase === 'holding' || this.#phase === 'passing';
  }

  #hasMessageTo(address: ReportedSend['to'] | undefined): boolean {
    return this.#held.values().some(({ outgoing }) => isSameJson(outgoing.to, address));
  }

  #hasRecipientOf({ behaviour: { recipient } }: Operation): boolean {
    return this.#held.values().some(({ operation }) => operation.behaviour.recipient === recipient);
  }

  /** In the order in which the leader has checked them. Half of a report's messages are left to reminders. */
  #batches(bytesMax: number): Batch[] {
    const orderOf = ({ record }: Held): number => record?.journal?.order ?? Number.MAX_SAFE_INTEGER;
    const addedBytes = ADDED_BYTES + 2 * (this.#parts.attempt.carriedBytes ?? 0);
    const batches: Batch[] = [];
    for (const held of [...this.#held.values()].sort((a, b) => orderOf(a) - orderOf(b))) {
      const bytes = addedBytes + Buffer.byteLength(toJsonText(held.outgoing));
      let batch = batches.at(-1);
      if (batch === undefined || batch.bytes + bytes > bytesMax || 2 * batch.held.length >= SENDS_MAX)
        batches.push((batch = { held: [], bytes: 0 }));
      batch.held.push(held);
      batch.bytes += bytes;
    }
    return batches;
  }

  /** The messages to the recipient of a `request` in the same write are checked again with it: they may create its actor, or fill its mailbox. */
  #changesOf(
    held: readonly Held[],
    requested?: ReportedSend['to'],
  ): Required<Pick<Changes, 'sends' | 'values'>> {
    return {
      sends: held.map(({ outgoing }) =>
        isSameJson(outgoing.to, requested) ? outgoing : { ...outgoing, hold: 'over' },
      ),
      values: held.map((each) => this.#recordAfterSending(each)),
    };
  }

  #recordAfterSending({ operation, record }: Held): Value {
    return record === undefined ? this.#parts.recorder.open(operation, null) : withoutMark(record);
  }
}

function withoutMark(record: Value): Value {
  const { mark: _, ...journal } = record.journal ?? { after: 0 };
  return { ...record, journal };
}
