/** The parts of the status that say how far history reaches, and how large the archive is. */
import { given } from '../../../domain/base/fields.ts';
import type { FleetState } from '../../../domain/base/state.ts';
import type { StatusView } from '../../../wire/views/views.ts';
import { blocksOfKind } from '../../../domain/archive/blocks-by-kind.ts';

/** `at`: ledger time. */
export function reachView(state: FleetState, at: number): Pick<StatusView, 'history' | 'archive'> {
  const { archivedRuns: runs, archivedKeys: keys, archiveBytes: bytes } = state;
  const blocks = [...blocksOfKind(state, 'run'), ...blocksOfKind(state, 'key')].length;
  const archive = blocks === 0 ? undefined : { runs, keys, blocks, bytes };
  return given({ history: historyOf(state, at), archive });
}

function historyOf(state: FleetState, at: number): StatusView['history'] {
  const [first] = state.runs;
  let oldest = (first && state.tasks.head(first)?.endedAt) ?? Infinity;
  for (const { endedFrom, isReduced } of blocksOfKind(state, 'run'))
    if (isReduced !== true) oldest = Math.min(oldest, endedFrom);
  if (oldest === Infinity) return undefined;
  // Some runs may have outlasted a younger one. Only the time since the latest drop is complete.
  const since = Math.max(oldest, state.historyCut?.endedAt ?? oldest);
  return { since, reachMs: Math.max(0, Math.round(at - since)) };
}
