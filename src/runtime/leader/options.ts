/** What a leader and its parts are given: by the process, and for one term. */
import type { memberMachine } from '../../../actors/member.ts';
import type { Author } from '../../domain/apply.ts';
import type { HandoverReason } from '../../domain/model/events.ts';
import type { Settings } from '../../domain/settings/settings.ts';
import type { Charts } from '../../domain/model/transitions.ts';
import type { Ports } from '../../ports.ts';
import type { Roster } from '../heartbeats/roster.ts';
import type { Appender } from '../ledger/appender.ts';
import type { Replica } from '../ledger/replica.ts';
import type { Inspector } from '../messaging/inspector.ts';
import type { AgentSurroundings } from '../messaging/surroundings.ts';

/** What whoever may lead brings along: the process, its fleet, and what it knows of the others. */
export interface LeaderParts extends AgentSurroundings, Ports {
  readonly settings: Settings;
  readonly charts: Charts;
  readonly machines: { readonly member: typeof memberMachine };
  readonly roster: Roster;
  readonly inspector: Inspector;
  /** The package's. */
  readonly version: string;
  /** This agent's own score now. */
  readonly score: () => number;
  /** How often agents beat, by what was last ordered. */
  readonly toldIntervalMs: () => number;
  /** The ledger says that this process was removed. */
  readonly onRemoved: () => void;
}

export interface LeaderOptions extends LeaderParts {
  readonly replica: Replica;
  readonly appender: Appender;
  readonly author: Author;
  readonly ledgerNow: () => number;
  /** Each time that the ledger is found nearly full, or filling fast: somebody should shorten it. */
  readonly onFull: () => void;
  /** The leader itself thinks that another should lead. */
  readonly onResign: (reason: HandoverReason) => void;
  /** The term is over, or must end: what the ledger said, or what broke. */
  readonly onOver: (outcome: 'foreign' | 'unresolved') => void;
}
