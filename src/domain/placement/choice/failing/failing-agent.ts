/** What the leader tells others of an agent from which it keeps tasks of one type. */
export interface FailingAgent {
  readonly agent: string;
  readonly type: string;
  /** The beginning of its latest error. */
  readonly error: string;
  /** Otherwise only retries wait for other agents. */
  readonly isExcluded: boolean;
  /** Ledger time of the first failure of its streak. */
  readonly since: number;
  /** Ledger time of the exclusion, if it is excluded. */
  readonly excludedAt?: number;
}

export const FAILING_ERROR_MAX = 200;
/** The most that the leader's heartbeat lists. */
export const FAILING_LISTED_MAX = 32;

/** Follows the agent's name. */
export function failingText({ type, error, isExcluded }: FailingAgent): string {
  return isExcluded
    ? `is excluded from \`${type}\`, whose tasks it keeps failing (${error})`
    : `keeps failing tasks of \`${type}\` (${error}), so their retries wait for other agents`;
}
