/**
 * Reads from this server's replica. A read whose freshness requirement cannot be met is rejected, never served stale. A read
 * that names a past entry returns the fleet's state after that entry.
 */
import type { FastifyRequest } from 'fastify';
import { ConclaveError, invalidField } from '../../domain/base/errors.ts';
import {
  look,
  needsDetails,
  type ReadReplica,
  type QueryName,
  type NamedQueries,
  type Unseen,
  type When,
} from '../../runtime/reads/index.ts';
import type { AsOf } from '../../wire/views/views.ts';
import { visibleTo } from '../access/write-only.ts';
import { MIN_SEQUENCE_HEADER, SEQUENCE_HEADER } from './headers.ts';
import { MIN_SEQUENCE_WAIT_MS } from './limits.ts';
import { whenOf } from '../schemas/moment-query.ts';
import type { PastThread } from '../past/thread.ts';
import { HttpError } from './problem.ts';
import type { Exchange, Writes } from './writes.ts';
import { unmatchedNames, warningsField, type NamedChoice } from '../../wire/validation/unmatched-names.ts';
import type { StorageView } from '../../wire/views/storage.ts';
import { TasksSchema, type TasksQuery } from '../../wire/messages/tasks.ts';

export interface Reads {
  /** The replica's current position. */
  readonly asOf: AsOf;
  /** The replica's estimate of ledger time. */
  ledgerNow(): number;
  /** Waits for the requested freshness. Throws `BEHIND`, `LEDGER_BROKEN`, `INVALID`, or an error from the leader's barrier. */
  prepare(request: FastifyRequest, minSequence?: number): Promise<void>;
  /** Like `prepare`, for a stream that resumes. Resolves to true, instead of throwing `BEHIND`, if a restore has discarded the sequence. */
  resume(request: FastifyRequest, minSequence: number): Promise<boolean>;
  /**
   * Answers from the current state, or from the state after the entry that the request names. Throws `PURGED` if that entry is
   * no longer retained, `NOT_FOUND` if it does not exist yet, and whatever `bodyOf` throws.
   */
  show<L extends QueryName>(exchange: Exchange, wanted: Wanted<L>): Promise<object>;
  /** Measures the current state, and lets other requests run meanwhile. */
  storage(): Promise<StorageView>;
  /** The `warnings` field for names that the fleet does not know. */
  warningsFor(choice: NamedChoice): Promise<object>;
  /** Reduces a response body to what the caller may see, adds `as_of`, and sets the sequence header to match. */
  answer(reply: Exchange['reply'], body: object, asOf?: AsOf): object;
}

export interface Wanted<L extends QueryName> {
  readonly look: L;
  readonly asked: NamedQueries[L]['asked'];
  readonly bodyOf: (answer: NamedQueries[L]['answer']) => object | Promise<object>;
}

const PAST_HAS_COUNTS = 'a view of the past only counts the archived runs';

export function readsOf(parts: {
  readonly readReplica: ReadReplica;
  readonly writes: Writes;
  readonly past: PastThread;
}): Reads {
  const { readReplica, writes, past } = parts;
  const answer: Reads['answer'] = (reply, body, asOf = readReplica.asOf) => {
    // A write has already set the header.
    if (!reply.hasHeader(SEQUENCE_HEADER)) void reply.header(SEQUENCE_HEADER, String(asOf.sequence));
    return { ...visibleTo(reply.request, body), as_of: asOf };
  };
  return {
    get asOf() {
      return readReplica.asOf;
    },
    ledgerNow: () => readReplica.ledgerNow(),
    async prepare(request, minSequence = 0) {
      checkUsable(readReplica);
      const least = Math.max(minSequenceOf(request) ?? 0, minSequence);
      if (least > 0) await reach(readReplica, least);
      if (isConsistent(request)) await reach(readReplica, await writes.barrier(request));
    },
    async resume(request, minSequence) {
      checkUsable(readReplica);
      const least = Math.max(minSequenceOf(request) ?? 0, minSequence);
      const end = await endBefore(readReplica, least, () => writes.barrier(request));
      await reach(readReplica, end ?? least);
      if (isConsistent(request)) await reach(readReplica, await writes.barrier(request));
      return end !== null;
    },
    async show({ request, reply }, wanted) {
      const when = whenOf(request.query);
      const list = wanted.look === 'tasks' ? (wanted.asked as TasksQuery) : null;
      if (
        list !== null &&
        (list.archived === true || (when === null && readReplica.queries.needsColumns(list)))
      ) {
        if (when !== null)
          throw invalidField('archived', `cannot be combined with at or time: ${PAST_HAS_COUNTS}`);
        const { value, sequence, term } = await listOnLeader(writes, request, list);
        return answer(reply, await wanted.bodyOf(value as Parameters<typeof wanted.bodyOf>[0]), {
          sequence,
          term,
        });
      }
      if (when === null) {
        if (
          wanted.look === 'type' ||
          wanted.look === 'failures' ||
          (wanted.look === 'tasks' && needsDetails(wanted.asked as NamedQueries['tasks']['asked']))
        )
          await readReplica.untilDetailed();
        const { queries } = readReplica;
        const { asOf, seen } = await queries.cold.completed(() => ({
          asOf: readReplica.asOf,
          seen: look(queries, wanted.look, wanted.asked),
        }));
        return answer(reply, await wanted.bodyOf(seen), asOf);
      }
      const sight = await past.look(when, wanted.look, wanted.asked);
      if (sight.kind !== 'seen') throw unseen(when, sight);
      const { task_id: id } = request.params as { readonly task_id?: string };
      // The route's own message would say that the task was dropped.
      if (sight.answer === null && id !== undefined && readReplica.state.blocksCreated > 0)
        throw new ConclaveError(
          'NOT_FOUND',
          `task ${id} was not in memory at that time, and ${PAST_HAS_COUNTS}`,
        );
      return answer(reply, await wanted.bodyOf(sight.answer), sight.asOf);
    },
    storage: () => readReplica.storage(),
    warningsFor: async (choice) => warningsField(await unmatchedNames(choice, readReplica.queries)),
    answer,
  };
}

/** Only the leader has the filters and columns of the blocks. `asked` may have parameters that are meant for this server. */
async function listOnLeader(
  writes: Writes,
  request: FastifyRequest,
  asked: TasksQuery,
): Promise<AsOf & { readonly value: NamedQueries['tasks']['answer'] }> {
  const query = Object.fromEntries(Object.entries(asked).filter(([name]) => name in TasksSchema.properties));
  return await writes.ask(request, 'tasks', query);
}

export function unseen(when: When, why: Unseen): Error {
  const what = 'at' in when ? `entry ${when.at}` : `the state at ${new Date(when.time).toISOString()}`;
  if (why.kind === 'unwritten')
    return new ConclaveError('NOT_FOUND', `${what} does not exist yet: the ledger ends at ${why.last}`);
  const oldest = `the oldest available state is at entry ${why.oldest}`;
  return new HttpError('PURGED', `${what} was purged: ${oldest}`);
}

function checkUsable({ brokenBy, isCaughtUp }: ReadReplica): void {
  if (brokenBy !== null) {
    throw new ConclaveError(
      'LEDGER_BROKEN',
      `this server can no longer replicate the ledger: ${brokenBy.message}`,
      {
        cause: brokenBy,
      },
    );
  }
  if (!isCaughtUp)
    throw new HttpError('BEHIND', 'this server is still reading the ledger from its beginning');
}

/**
 * The ledger's last sequence if that is below the one which a client has seen, and otherwise null. A replica may lag, so only the leader
 * can tell. Throws `BEHIND` if the replica does not reach the sequence, and no leader answers.
 */
export async function endBefore(
  readReplica: Pick<ReadReplica, 'asOf' | 'reach'>,
  sequence: number,
  barrier: () => Promise<number>,
): Promise<number | null> {
  if (readReplica.asOf.sequence >= sequence) return null;
  const reached = reach(readReplica, sequence).then(() => null);
  const told = barrier().then((last) => (last < sequence ? last : null));
  return Promise.any([reached, told]).catch(() => reached);
}

async function reach(readReplica: Pick<ReadReplica, 'asOf' | 'reach'>, sequence: number): Promise<void> {
  if (await readReplica.reach(sequence, MIN_SEQUENCE_WAIT_MS)) return;
  const message = `this server has read the ledger up to ${readReplica.asOf.sequence}, not yet up to ${sequence}; a sequence from before a restore is void`;
  throw new HttpError('BEHIND', message);
}

function minSequenceOf(request: FastifyRequest): number | null {
  const given = request.headers['min-sequence'];
  if (given === undefined) return null;
  const value = typeof given === 'string' && /^\d{1,16}$/.test(given) ? Number(given) : NaN;
  if (!Number.isSafeInteger(value))
    throw invalidField(MIN_SEQUENCE_HEADER, 'must be a sequence, an integer of 0 or more');
  return value;
}

function isConsistent(request: FastifyRequest): boolean {
  const query = request.query as { readonly consistent?: unknown } | undefined;
  return query?.consistent === true;
}
