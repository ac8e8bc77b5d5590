/** The archived runs as the leader reaches them, through its directory. */
import { addressOf, isInMemory } from '../../../domain/archive/addresses.ts';
import type { TaskRow } from '../../../domain/archive/rows.ts';
import { problem } from '../../../domain/base/errors.ts';
import type { FleetState } from '../../../domain/base/state.ts';
import { intactLogs } from '../../../domain/values/cold-logs.ts';
import { inLanes, type Coroutine } from '../../../coroutine.ts';
import { archiveUnavailable, type ArchiveReader, type LiveRow } from '../../archive/reader.ts';
import type { RunFinding, RunArchive, RunLookup } from '../../values/kept-tasks.ts';

/** Lookups of one query, and of all queries together, that may be reading. */
const LANES = 8;
const READING_MAX = 1_000;
const tooMany = problem('LIMIT_REACHED', 'too many queries are reading the archive; retry later');

export function ownArchive(
  state: () => FleetState,
  reader: Pick<ArchiveReader, 'peek' | 'find'>,
): RunArchive {
  let reading = 0;
  // Only the leader's state is certain to know each pack that a row refers to.
  const shown = ({ row }: LiveRow): TaskRow =>
    row.kind === 'cold' && row.segments !== undefined
      ? { ...row, segments: intactLogs(state(), row.segments) }
      : (row as TaskRow);
  // Each lookup has a read of its own, so that an unreadable block fails only the lookups that lead to it.
  function* findOne(lookup: RunLookup): Coroutine<RunFinding> {
    if (reading >= READING_MAX) return tooMany;
    const address = addressOf(lookup);
    reading += 1;
    const found = yield* reader.find([address]);
    reading -= 1;
    if (isInMemory(state(), lookup)) return 'inMemory';
    if (found.kind === 'unavailable') return archiveUnavailable(found);
    const live = found.rows.get(address);
    return live === undefined ? 'absent' : shown(live);
  }
  return {
    peek(lookup) {
      const found = reader.peek(addressOf(lookup));
      return typeof found === 'string' ? found : shown(found);
    },
    *find(lookups) {
      const findings: RunFinding[] = [];
      yield* inLanes(lookups.entries(), LANES, function* ([i, lookup]) {
        findings[i] = yield* findOne(lookup);
      });
      return findings;
    },
  };
}
