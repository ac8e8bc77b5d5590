/**
 * The requests that standbys answer while there is no leader: `status` and `trigger`. A lone process that cannot read the ledger
 * has no status to show, and replies with the reason.
 */
import { problem } from '../../domain/base/errors.ts';
import type { Incoming, Ledger, Subscription } from '../../ports.ts';
import { causesHeader } from '../../wire/messages/status-causes.ts';
import { Queries } from '../reads/queries.ts';
import type { QueriesSource } from '../reads/queries-source.ts';
import { ledgerFaultText } from '../../domain/health/ledger-fault-text.ts';
import type { Replica } from '../ledger/replica.ts';
import { answer, mayAnswer, refuse, type ReplyPosition } from '../messaging/respond.ts';
import type { Roster } from '../heartbeats/roster.ts';
import type { Dependencies } from '../messaging/dependencies.ts';
import { asOne } from '../messaging/agent-subscription.ts';

export interface LeaderlessEndpointsOptions extends Dependencies {
  readonly ledger: Pick<Ledger, 'broker'>;
  readonly replica: Replica;
  readonly roster: Roster;
  readonly isVacant: () => boolean;
  /** Why the ledger is unusable, or null. */
  readonly fault: () => string | null;
  /** Whether no other leader or standby is known. */
  readonly isAlone: () => boolean;
  /** The latest term seen in the ledger. */
  readonly term: () => number;
  readonly canCampaign: () => boolean;
  /** Starts a campaign. `by` is the requester, if known. */
  readonly stand: (by: string | null) => void;
}

export function serveLeaderless(options: LeaderlessEndpointsOptions): Subscription {
  const { bus, subjects, replica, isVacant, isAlone, canCampaign, stand, fault, term } = options;
  const isForUs = (message: Incoming): boolean => isVacant() && mayAnswer(message, null, options);
  const position = (): ReplyPosition => ({ term: term(), sequence: replica.committedSequence });
  const queries = queriesOf(options);
  const trigger = bus.subscribe(subjects.api('trigger'), (message) => {
    if (!isForUs(message)) return;
    if (!canCampaign()) {
      const why = ledgerFaultText(fault()) ?? 'this standby cannot campaign yet';
      refuse(message, problem('NO_LEADER', `nobody leads: ${why}`), position());
      return;
    }
    stand(subjects.callerOf(message));
    answer(message, { term: replica.state.term }, position());
  });
  const status = bus.subscribe(subjects.api('status'), (message) => {
    const why = ledgerFaultText(fault());
    if (isForUs(message)) {
      const { status: view, causes } = queries().judged();
      // Always include the terms: without a leader, the caller's next question is who led last.
      answer(message, { ...view, terms: queries().terms() }, position(), causesHeader(causes));
    } else if (why !== null && isAlone() && mayAnswer(message, null, options))
      refuse(message, problem('NO_LEADER', why), position());
  });
  return asOne([trigger, status]);
}

/** Entries are rare without a leader, so `Queries` is rebuilt for each new sequence instead of being updated. */
function queriesOf(options: LeaderlessEndpointsOptions): () => Queries {
  const { clock, ledger, subjects, replica, roster, fault } = options;
  let made: { readonly queries: Queries; readonly sequence: number } | null = null;
  const source: QueriesSource = {
    fleet: subjects.fleet,
    state: () => replica.state,
    memberState: () => null,
    suspicionOf: () => null,
    roster,
    now: () => clock.now(),
    ledgerNow: () => replica.state.at,
    hasLeader: () => false,
    broker: () => ledger.broker,
    // A process that has not tried to write can learn of the fault from another's heartbeat.
    fault: () => ledgerFaultText(fault() ?? roster.fault),
  };
  return () => {
    const { sequence } = replica.state;
    if (made?.sequence !== sequence) made = { queries: new Queries(source), sequence };
    return made.queries;
  };
}
