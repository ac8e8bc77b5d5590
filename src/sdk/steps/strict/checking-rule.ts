/**
 * The strict rule for a check before a deployment. It holds all work that has no recorded outcome, and delivers no new outcome. Where the strict
 * rule would let such work go on, this one tells its listener instead. It diverges exactly as the strict rule does.
 */
import type { NamedOperation } from '../../../runtime/agent/attempts/divergence.ts';
import type { Operation } from '../journal/operation.ts';
import type { ClaimedEnd, ReplayedScope, Stall } from '../journal/replay-rule.ts';
import { StrictRule, type Exemptions } from './strict-rule.ts';

export type AwaitedTypes = 'any' | readonly string[];

/** Each of these must end the attempt. */
export interface CheckListener {
  /** The handler has begun every record. */
  follows(): void;
  /** Work that `changed` lets pass comes first, and the rest of the replay may depend on its result. */
  adds(added: NamedOperation): void;
  /** The handler has read `saved`, so its records bind it to nothing. */
  isExempt(): void;
}

export class CheckingRule extends StrictRule {
  /** Why the code rules out a recorded outcome that the handler gets, for the first such outcome. */
  contradiction: string | undefined;
  readonly #listener: CheckListener;
  readonly #exemptions: Exemptions;
  /** The operations without a recorded outcome that the strict rule would let go on while the replay is behind. */
  readonly #added: Operation[] = [];
  /** All operations without a recorded outcome, apart from a library's waits in the background. */
  readonly #unended: Operation[] = [];
  /** The recorded outcomes that the handler has begun and not got. */
  readonly #claims = new Set<ClaimedEnd>();

  constructor(scope: ReplayedScope, exemptions: Exemptions, listener: CheckListener) {
    super(scope, exemptions);
    this.#exemptions = exemptions;
    this.#listener = listener;
  }

  /** The types of message that the handler's open waits take. */
  get awaitedTypes(): AwaitedTypes {
    const lists = this.#unended
      .filter(({ isOpen }) => isOpen)
      .map(({ behaviour }) => behaviour.messageTypes ?? []);
    return lists.includes('any') ? 'any' : lists.flat();
  }

  override beganRecorded(operation: Operation, record: string): ClaimedEnd | null {
    const claim = super.beganRecorded(operation, record);
    if (claim !== null) this.#claims.add(claim);
    else if (operation.state !== 'replaying') this.#noteUnended(operation);
    return claim;
  }

  override beganNew(operation: Operation): void {
    super.beganNew(operation);
    this.#noteUnended(operation);
  }

  override holds(): boolean {
    return true;
  }

  override mayPass(): boolean {
    return false;
  }

  /** It never catches up, so the sequencer blocks every new outcome. */
  override isBehind(): boolean {
    return true;
  }

  override next(): ClaimedEnd | null {
    if (this.isInDoubt) return super.next();
    // A changed schema may still refuse a recorded value. The sequencer waits for a claim whose outcome is not known yet.
    for (const claim of this.#claims) if (claim.outcome === null) return claim;
    this.endIfReached();
    return null;
  }

  override take(claim: ClaimedEnd): void {
    this.#claims.delete(claim);
    super.take(claim);
  }

  override stall(): Stall {
    const held = this.#firstHeld;
    if (held !== undefined) this.#listener.adds(named(held));
    return held === undefined && this.isInDoubt ? super.stall() : { awaits: 'handler', ms: Infinity };
  }

  override endStall(): Error | null {
    const waiting = this.#added.find(({ isOpen }) => isOpen);
    if (waiting === undefined) return super.endStall();
    this.#listener.adds(named(waiting));
    return null;
  }

  /** The replay goes on, because it may still find that the task diverges. */
  override ruledOut(_record: string, what: string): void {
    this.contradiction ??= what;
  }

  /** Tells the listener, if no record is missing. */
  endIfReached(): void {
    if (this.isInDoubt) return;
    const held = this.#firstHeld;
    if (this.#exemptions.hasReadSaved()) this.#listener.isExempt();
    else if (held === undefined) this.#listener.follows();
    else this.#listener.adds(named(held));
  }

  /** The others among the added operations are waits that an earlier attempt has begun. */
  get #firstHeld(): Operation | undefined {
    return this.#added.find(({ state }) => state === 'held');
  }

  #noteUnended(operation: Operation): void {
    if (operation.behaviour.isBackground === true) return;
    this.#unended.push(operation);
    if (this.isInDoubt && !super.holds(operation)) this.#added.push(operation);
  }
}

function named({ kind, name }: Operation): NamedOperation {
  return { kind, name };
}
