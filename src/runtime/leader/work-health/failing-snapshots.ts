/** Finds agents that cannot save a snapshot that is due. Any standby may take one, so each reports in its heartbeat. */
import type { AgentId } from '../../../domain/base/ids.ts';
import { isPresent, type FleetState } from '../../../domain/base/state.ts';
import { commandText, type WorkProblem } from '../../../domain/base/work-problems.ts';
import type { Roster } from '../../heartbeats/roster.ts';
import { isOversizedState } from '../../../domain/capacity/ledger-size.ts';

export function failingSnapshots(
  fleet: string,
  { members }: FleetState,
  roster: Pick<Roster, 'get'>,
): WorkProblem | null {
  const failures: { readonly id: AgentId; readonly error: string }[] = [];
  for (const member of members.values()) {
    if (!member.profile.electable || !isPresent(member)) continue;
    const heartbeat = roster.get(member.id);
    if (heartbeat?.incarnation === member.incarnation && heartbeat.snapshotError !== undefined)
      failures.push({ id: member.id, error: heartbeat.snapshotError });
  }
  const [first] = failures;
  if (first === undefined) return null;
  const remedy = isOversizedState(first.error)
    ? `let open tasks end, or cancel some; ${commandText(fleet, 'types')} counts them`
    : `give the snapshot stream storage, and the agents permission to write it; ${commandText(fleet, 'doctor')} checks both`;
  return {
    cause: 'snapshots_failing',
    subject: first.id,
    count: failures.length,
    text: 'snapshots cannot be saved, so the ledger will fill up',
    remedy: `${remedy}. Agent \`${first.id}\` reports: ${first.error}`,
  };
}
