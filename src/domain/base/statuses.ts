/** The domain's enumerations. Kept apart from the schemas so that importers start faster. */
export const taskStatuses = [
  'awaiting_approval',
  'scheduled',
  'pending',
  'assigned',
  'running',
  'cancelling',
  'suspended',
  'completed',
  'failed',
  'cancelled',
] as const;
export const endStatuses = ['completed', 'failed', 'cancelled'] as const;
export const attemptEnds = [
  'completed',
  'failed',
  'timedOut',
  'lost',
  'returned',
  'cancelled',
  'suspended',
] as const;
export const losses = ['alone', 'beside', 'forgotten', 'excused'] as const;
export const proposalOutcomes = ['approved', 'rejected', 'expired', 'withdrawn'] as const;
export const proposalStatuses = ['open', ...proposalOutcomes] as const;
export const decisions = ['approve', 'reject', 'abstain'] as const;
export const weightings = ['equal', 'health', 'priority'] as const;
export const memberStates = ['alive', 'suspect', 'draining', 'dead', 'left'] as const;
export const electionCauses = [
  'start',
  'leader.gone',
  'leader.silent',
  'leader.resigned',
  'handover',
  'trigger',
] as const;
export const handoverReasons = ['leave', 'trigger', 'cutOff', 'lameDuck', 'preempt'] as const;

export function isOneOf<Name extends string>(names: readonly Name[], value: unknown): value is Name {
  return names.includes(value as Name);
}

/** A record with a count of 0 for each status. */
export function zeroFor<Status extends string>(statuses: readonly Status[]): Record<Status, number> {
  return Object.fromEntries(statuses.map((status) => [status, 0])) as Record<Status, number>;
}

/**
 * - `plain`: each attempt runs its handler from the start.
 * - `workflow`: it keeps records, messages or children, and each attempt replays its handler.
 * - `machine`: an instance of a statechart, which continues from its stored state.
 * - `actor`: made by `defineActor`. It continues from its stored state, and its messages are calls.
 */
export const taskKinds = ['plain', 'workflow', 'machine', 'actor'] as const;
export type TaskKind = (typeof taskKinds)[number];
