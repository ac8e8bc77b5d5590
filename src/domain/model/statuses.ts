/** The statuses of tasks, proposals and members, and the enumerations of votes. Kept apart from the schemas so that importers start faster. */
export const taskStatuses = [
  'awaiting_approval',
  'scheduled',
  'pending',
  'assigned',
  'running',
  'cancelling',
  'completed',
  'failed',
  'cancelled',
] as const;
export const proposalStatuses = ['open', 'approved', 'rejected', 'expired', 'withdrawn'] as const;
export const decisions = ['approve', 'reject', 'abstain'] as const;
export const weightings = ['equal', 'health', 'priority'] as const;
export const memberStates = ['alive', 'suspect', 'draining', 'dead', 'left'] as const;

/** A record with a count of 0 for each status. */
export function zeroFor<Status extends string>(statuses: readonly Status[]): Record<Status, number> {
  return Object.fromEntries(statuses.map((status) => [status, 0])) as Record<Status, number>;
}
