/** The fleet's ledger format in its status, with the agents that hold it back or cannot read it. */
import { FORMAT_LATEST } from '../../domain/formats/format-numbers.ts';
import { AGENTS_NAMED_MAX } from '../../domain/formats/format.ts';
import { isPresent } from '../../domain/model/state.ts';
import type { FormatView } from '../../wire/views.ts';
import type { Seen } from './views.ts';

/** Agents that have not been heard are left out: nothing is known about their release. */
export function formatView(current: number, members: Iterable<Seen>): FormatView {
  const behind: { id: string; format: number }[] = [];
  for (const { member, beat } of members)
    if (member.profile.electable && isPresent(member) && beat !== undefined && beat.format < FORMAT_LATEST)
      behind.push({ id: member.id, format: beat.format });
  behind.sort((a, b) => a.format - b.format || (a.id < b.id ? -1 : 1));
  return {
    current,
    latest: FORMAT_LATEST,
    behind: behind.slice(0, AGENTS_NAMED_MAX),
    behindTotal: behind.length,
  };
}
