/** What an explanation is put into words from. */
import type { Explanation } from './explanation.ts';
import type { FleetState } from '../../base/state.ts';
import type { runningStepsText } from '../../workflows/running-steps-text.ts';
import type { Lack } from '../eligibility/rules.ts';
import type { StandstillFacts } from './standstill.ts';
import type { CodedVerdict, Demand } from './verdicts.ts';

/** Why a pending task waits, or may be waiting, for its data in the value stream. */
export interface StreamWait {
  readonly why: string;
  readonly isCertain: boolean;
}

export interface TextFacts extends Pick<StandstillFacts, 'endedEarlier'> {
  /** Ledger time. */
  readonly now: number;
  readonly runningSteps?: Parameters<typeof runningStepsText>[0] | null;
  readonly streamWait?: StreamWait | null;
  readonly isFullOfResults?: boolean;
  readonly isHeldBack?: boolean;
}

/** The input for the text. `verdicts` covers all agents, not only the listed ones. */
export type Facts = Omit<Explanation, 'text'> &
  TextFacts &
  Demand & {
    readonly lack: Lack | null;
    readonly verdicts: readonly CodedVerdict[];
    readonly state: FleetState;
  };
