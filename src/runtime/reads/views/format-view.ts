/** The fleet's ledger format in its status, with the agents that hold it back or cannot read it. */
import { NAMES_MAX } from '../../../lib/name-list.ts';
import { FORMAT_LATEST } from '../../../domain/base/format-table.ts';
import { membersBelow } from '../../../domain/formats/format.ts';
import type { Member } from '../../../domain/base/state.ts';
import type { FormatView } from '../../../wire/views/views.ts';

/** Agents that have not been heard are left out: nothing is known about their release. */
export function formatView(
  current: number,
  members: Iterable<Member>,
  announced: (member: Member) => number | undefined,
): FormatView {
  const formatOf = (member: Member): number => announced(member) ?? FORMAT_LATEST;
  const behind = membersBelow(members, FORMAT_LATEST, formatOf).map((each) => ({
    id: each.id,
    format: formatOf(each),
  }));
  behind.sort((a, b) => a.format - b.format || (a.id < b.id ? -1 : 1));
  return {
    current,
    latest: FORMAT_LATEST,
    behind: behind.slice(0, NAMES_MAX),
    behindTotal: behind.length,
  };
}
