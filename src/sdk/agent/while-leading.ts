/** The type of the `whileLeading` option. */
import type { LeaderTerm } from '../../runtime/agent/leader-work.ts';
import type { Fleet } from '../fleet.ts';

export interface LeaderContext extends LeaderTerm {
  /** The agent's fleet client. */
  readonly fleet: Fleet;
}

/** Work that only the leader does. It should return soon after its signal is aborted. */
export type WhileLeading = (context: LeaderContext) => unknown;
