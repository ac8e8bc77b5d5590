/**
 * Keeps a process within one ledger when its fleet has two, as happens when leaf nodes with their own JetStream create
 * the stream independently. The ledger that was created first continues, and a copy that was restored with
 * `--supersede` counts as created before any other.
 *
 * - Everything the process sends carries its ledger's id, and messages of another ledger are dropped. Terms and
 *   sequences of different ledgers are not comparable.
 * - A leader or standby belongs to the ledger it reads. It stops when an electable agent names an older one.
 * - Any other agent belongs to the oldest ledger whose leader it has heard recently.
 */
import { problem, type Problem } from '../../domain/base/errors.ts';
import type { Clock, Headers, LedgerTopology } from '../../ports.ts';
import {
  areDifferentLedgers,
  describeLedger,
  domainRemedy,
  formatLedgerId,
  isOlderLedger,
  LEDGER_HEADER,
  parseLedgerId,
  RECOVERY_GUIDE,
  type LedgerId,
} from '../../wire/ledger-id.ts';
import type { Subjects } from '../../wire/subjects.ts';
import type { Log } from '../messaging/log.ts';

/** `leader`, `candidate`: sent on a subject that permissions reserve for electable agents. `agent`: a heartbeat. */
export type Sender = 'leader' | 'candidate' | 'agent' | 'anybody';

export interface LedgerGuardOptions {
  readonly clock: Pick<Clock, 'now'>;
  readonly log: Log;
  readonly topology: LedgerTopology;
  /** Genesis of the ledger that this process reads, or null if it reads none. */
  readonly genesis: () => string | null;
  /** How long a leader must be silent before an agent accepts a younger ledger, which may have replaced a deleted one. */
  readonly silenceMs: () => number;
  /** The process now belongs to a different ledger, and must forget the terms of the previous one. */
  readonly onSwitched: () => void;
  /** Called once. The process must stop. */
  readonly onSuperseded: (own: LedgerId, older: LedgerId) => void;
}

export class LedgerGuard {
  readonly #options: LedgerGuardOptions;
  #current: LedgerId | null = null;
  #header: string | null = null;
  #leaderHeardAt = -Infinity;
  /** Senders whose message awaits a census. Kept apart, so that heartbeats cannot crowd out a leader's message. */
  readonly #counting = new Set<Sender>();
  #isSuperseded = false;
  /** Creation time of the younger ledger that was logged last. */
  #reportedUs = 0;

  constructor(options: LedgerGuardOptions) {
    this.#options = options;
  }

  /** Adds this process's ledger id, if it knows one. */
  stamp(headers: Headers | undefined): Headers {
    this.#ownLedger();
    if (this.#header === null) return headers ?? {};
    return { ...headers, [LEDGER_HEADER]: this.#header };
  }

  /** False for a message of another ledger. */
  admit(headers: Headers, sender: Sender): boolean {
    const header = headers[LEDGER_HEADER];
    if (header === undefined) return true;
    const own = this.#ownLedger();
    const other = header === this.#header ? this.#current : parseLedgerId(header);
    if (other === null) return true;
    if (own !== null && own !== other && sender !== 'anybody') this.#compare(own, other, sender);
    if (own === null && sender === 'leader' && this.#shouldFollow(other)) this.#belongTo(other);
    if (this.#current !== null && areDifferentLedgers(this.#current, other)) return false;
    if (sender === 'leader') this.#leaderHeardAt = this.#options.clock.now();
    return true;
  }

  /** The ledger that this process reads itself. */
  #ownLedger(): LedgerId | null {
    const genesis = this.#options.genesis();
    const { stream } = this.#options.topology;
    if (genesis === null || stream === null) return null;
    const known = this.#current;
    if (known?.genesis !== genesis || known.createdUs !== stream.createdUs || known.domain !== stream.domain)
      this.#belongTo({ ...stream, genesis });
    return this.#current;
  }

  #shouldFollow(other: LedgerId): boolean {
    const { clock, silenceMs } = this.#options;
    const current = this.#current;
    if (current === null || !areDifferentLedgers(current, other)) return current !== other;
    return isOlderLedger(other, current) || clock.now() - this.#leaderHeardAt > silenceMs();
  }

  #belongTo(ledger: LedgerId): void {
    const before = this.#current;
    this.#current = ledger;
    this.#header = formatLedgerId(ledger);
    if (before === null || !areDifferentLedgers(before, ledger)) return;
    this.#options.log.warn({}, `this agent now uses the ledger ${describeLedger(ledger)}`);
    this.#options.onSwitched();
  }

  #compare(own: LedgerId, other: LedgerId, sender: Sender): void {
    const isOtherDomain = own.domain !== other.domain;
    if (own.createdUs === other.createdUs && !areDifferentLedgers(own, other)) return;
    const isOtherHistory = own.genesis !== '' && other.genesis !== '' && own.genesis !== other.genesis;
    if (sender === 'leader' && isOtherDomain && isOtherHistory) {
      this.#resolve(own, other);
      return;
    }
    // The id may be forged, or describe this stream before it was restored or recreated. Only the broker can tell.
    if (this.#counting.has(sender)) return;
    this.#counting.add(sender);
    this.#options.topology.isDuplicated((isDuplicated) => {
      this.#counting.delete(sender);
      // The census reports a second stream, but not its age. Any agent can claim an age in a heartbeat.
      if (isDuplicated && sender !== 'agent') this.#resolve(own, other);
    });
  }

  #resolve(own: LedgerId, other: LedgerId): void {
    if (this.#isSuperseded) return;
    if (isOlderLedger(other, own)) {
      this.#isSuperseded = true;
      this.#options.onSuperseded(own, other);
    } else if (this.#reportedUs !== other.createdUs) {
      this.#reportedUs = other.createdUs;
      const found = `this fleet has a second ledger ${describeLedger(other)}`;
      this.#options.log.error({}, `${found}; this one continues, so its agents stop; ${RECOVERY_GUIDE}`);
    }
  }
}

/** Why an agent of the younger ledger ends. `failure`: why its stream could not be moved off the fleet's subjects. */
export function supersededProblem(facts: {
  readonly subjects: Subjects;
  readonly own: LedgerId;
  readonly older: LedgerId;
  readonly failure: string | null;
}): Problem {
  const { subjects, own, older, failure } = facts;
  const found = `fleet ${subjects.fleet} has two ledgers: this agent's (${describeLedger(own)}) and one that continues (${describeLedger(older)})`;
  const kept = failure === null ? 'is kept' : `is kept, but still captures the fleet's subjects (${failure})`;
  return problem(
    'LEDGER_MISCONFIGURED',
    `${found}; this agent stops, and its ledger ${kept}; ${domainRemedy(older.domain)}, and ${RECOVERY_GUIDE}`,
  );
}
