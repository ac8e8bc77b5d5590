/** Both sides of the read with which a replica gets archived runs from the leader. Nothing is cached, so a deletion takes effect at once. */
import { isInMemory } from '../../../domain/archive/addresses.ts';
import type { TaskRow } from '../../../domain/archive/rows.ts';
import { errorKinds, problem, problemOf, type Problem } from '../../../domain/base/errors.ts';
import type { FleetState } from '../../../domain/base/state.ts';
import { answerTo } from '../../../coroutine.ts';
import { decodeTrusted, encodeMsgpack } from '../../../wire/encoding/msgpack.ts';
import {
  LOOKUPS_MAX,
  type ArchivedRuns,
  type ArchivedRunsQuery,
} from '../../../wire/messages/archived-runs.ts';
import type { AsOf } from '../../../wire/views/views.ts';
import type { RunFinding, KeptTasks, RunArchive, RunLookup } from '../../values/kept-tasks.ts';
import type { Cut } from '../paging/cursor.ts';

export type AskForRuns = (query: ArchivedRunsQuery) => Promise<AsOf & { readonly value: ArchivedRuns }>;

interface AskingReplica {
  readonly asOf: AsOf;
  reach(sequence: number, timeoutMs: number): Promise<boolean>;
}

/** How long a query waits for the replica to apply the recall of its run. */
const RECALL_WAIT_MS = 2_000;
const deposed = problem('NO_LEADER', 'only a former leader has replied for the archive; retry later');
const behind = problem('TIMEOUT', 'the task has left the archive, and this server lags behind; retry later');

/** The leader's answer. Run it through `cold.complete`. */
export function archivedRunsView(
  state: FleetState,
  kept: KeptTasks,
  { archivedRuns: lookups }: ArchivedRunsQuery,
  cut: Cut,
): ArchivedRuns {
  const runs = kept.together(lookups, (lookup): ArchivedRuns['runs'][number] => {
    if (isInMemory(state, lookup)) return { isInMemory: true };
    const row = kept.row(lookup);
    return row === undefined ? {} : { row: Buffer.from(encodeMsgpack(row)).toString('base64') };
  });
  return { runs: cut(runs) };
}

export function remoteArchive(replica: AskingReplica, ask: AskForRuns): RunArchive {
  const find = async (lookups: readonly RunLookup[]): Promise<RunFinding[] | Problem> => {
    const { term: knownTerm } = replica.asOf;
    const { value, term, sequence } = await ask({ archivedRuns: lookups.slice(0, LOOKUPS_MAX) });
    // A deposed leader would call the runs of later terms absent. Any other knows all that this replica does.
    if (term < knownTerm) return deposed;
    const findings = value.runs.map(findingOf);
    return findings.includes('inMemory') && !(await replica.reach(sequence, RECALL_WAIT_MS))
      ? behind
      : findings;
  };
  return {
    peek: () => 'unread',
    *find(lookups) {
      const found = yield* answerTo<RunFinding[] | Problem>((done) => {
        void find(lookups).catch(retryable).then(done);
      });
      return Array.isArray(found) ? found : lookups.map(() => found);
    },
  };
}

function findingOf(run: ArchivedRuns['runs'][number]): RunFinding {
  if (run.row !== undefined) return decodeTrusted(Buffer.from(run.row, 'base64')) as TaskRow;
  return run.isInMemory === true ? 'inMemory' : 'absent';
}

/** A refusal of this server's own request, such as by the broker's permissions, is no fault of its caller. */
function retryable(error: unknown): Problem {
  const { code, message } = problemOf(error);
  return problem(
    errorKinds[code].isRetryable ? code : 'LIMIT_REACHED',
    `the leader did not read the archive: ${message}`,
  );
}
