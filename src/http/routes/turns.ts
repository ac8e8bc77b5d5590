/**
 * A chat's turns, whole and newest first. The output has a piece for each word, which costs a page many times its text. The server joins
 * them with the page's own `Transcript`, so nothing is stored twice.
 */
import { setImmediate } from 'node:timers/promises';
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { forPage, questionIn } from '../../ai/question.ts';
import {
  chunksIn,
  piecesIn,
  Transcript,
  type EndedTurn,
  type Message,
  type Turn,
  type TurnsPage,
} from '../../browser/transcript.ts';
import { ConclaveError, invalidField } from '../../domain/base/errors.ts';
import { isRecord } from '../../domain/base/fields.ts';
import { chainOf } from '../../domain/base/ids.ts';
import { chainCursorOf } from '../../runtime/reads/index.ts';
import { hasGrant } from '../access/task-access.ts';
import type { Backend } from '../backend.ts';
import { reading } from '../requests/read-route.ts';
import { answers } from '../schemas/openapi.ts';
import { byId, queries as querySchemas } from '../schemas/pages.ts';
import { asOf, exactly, orNull, someOf } from '../schemas/schemas.ts';
import { nameParameters } from './snapshots.ts';
import type { Task } from '../../domain/base/state.ts';

interface TurnsRequest {
  readonly Params: { readonly task_id?: string };
  readonly Querystring: { readonly task_type: string; readonly name: string; readonly cursor?: string };
}

/** In bytes of JSON. The first page fills a screen. Later ones are larger, because each reads its task's output from the start. */
const PAGE_BYTES = { first: 32_768, later: 524_288 };
const QUEUED_MAX = 20;
/** Other requests get their turn after this many pieces. */
const PIECES_AT_ONCE = 2_000;

const objects = (description: string) => ({
  type: 'array',
  description,
  items: { type: 'object', additionalProperties: true },
});
const fields = {
  task_id: orNull('string', 'the task of the chain that these turns belong to; null if no task has the name'),
  turns: objects(
    "ended turns, oldest first, each with its `task` and the `chunks` of the AI SDK's UI message stream",
  ),
  pieces: objects(
    'on the first page: the latest turn, as pieces of output that a `restart` may still withdraw',
  ),
  queued: objects(
    'on the first page: the questions that wait behind an open turn, as UI messages; a task token needs the grant `queued`',
  ),
  after: orNull('string', 'on the first page: the cursor from which to follow the output with `chain`'),
  next_cursor: orNull('string', 'the cursor of the page with earlier turns, or null'),
};
const parameters = {
  consistent: querySchemas.one.properties?.['consistent'] ?? {},
  cursor: {
    type: 'string',
    pattern: '^[0-9A-Z]{26}([.][0-9]{1,9})?$',
    description: '`next_cursor` of the previous page; default: the latest turns',
  },
};
const empty: TurnsPage = { task_id: null, turns: [], pieces: [], queued: [], after: null, next_cursor: null };

export function addTurnRoutes(app: FastifyInstance, backend: Backend): void {
  const { reads, queries } = backend;
  const common = {
    tags: ['tasks'],
    gives: answers('a page of turns', exactly({ ...fields, as_of: asOf })),
    refusals: [404],
  };
  const config = { taskToken: { query: ['cursor'], shows: Object.keys(fields) } };
  const handler = async (request: FastifyRequest<TurnsRequest>, reply: FastifyReply): Promise<object> => {
    const { params, query } = request;
    const { kept } = queries.cold;
    const find = (): Task | undefined =>
      params.task_id === undefined
        ? kept.named(query.task_type, query.name)
        : (kept.latest(params.task_id) ?? kept.exact(params.task_id));
    const id = (await queries.cold.completed(find))?.spec.id;
    if (id === undefined && params.task_id !== undefined)
      throw new ConclaveError('NOT_FOUND', queries.missingTask(params.task_id));
    if (id === undefined) return reads.answer(reply, empty);
    const gone = new AbortController();
    reply.raw.once('close', () => gone.abort(new ConclaveError('CLOSED', 'the client has gone')));
    const reader = { backend, signal: gone.signal, mayReadQueued: hasGrant(request, 'queued') };
    return reads.answer(
      reply,
      await (query.cursor === undefined ? firstPage(reader, id) : laterPage(reader, id, query.cursor)),
    );
  };
  const ofId = reading(reads, {
    ...common,
    operationId: 'getChatTurns',
    summary: 'Get the turns of a chat, newest page first',
    params: byId('task_id'),
    querystring: someOf(parameters),
  });
  const ofName = reading(reads, {
    ...common,
    operationId: 'getChatTurnsByName',
    summary: 'Get the turns of the chat that has a name, or had it last',
    querystring: { ...someOf({ ...nameParameters, ...parameters }), required: Object.keys(nameParameters) },
  });
  app.get<TurnsRequest>('/coordination/tasks/:task_id/turns', { ...ofId, config }, handler);
  app.get<TurnsRequest>('/coordination/tasks/turns', { ...ofName, config }, handler);
}

interface Reader {
  readonly backend: Backend;
  readonly signal: AbortSignal;
  /** Queued questions are unread messages, which the right to read the output does not cover. */
  readonly mayReadQueued: boolean;
}

async function firstPage(reader: Reader, id: string): Promise<TurnsPage> {
  const { turns, cursor } = await turnsOf(reader, id);
  const latest = turns.pop();
  return {
    ...(await pageOf(reader, id, turns, PAGE_BYTES.first)),
    pieces: latest === undefined ? [] : piecesIn(latest),
    queued: reader.mayReadQueued && latest?.isDone === false ? await queuedIn(reader, id) : [],
    after: chainCursorOf(id, cursor),
  };
}

/** The cursor is a task of the chain and, if a page has had some of its turns, the number of those that are left. */
async function laterPage(reader: Reader, latest: string, cursor: string): Promise<TurnsPage> {
  const [id = '', count] = cursor.split('.');
  if (chainOf(id) !== chainOf(latest))
    throw invalidField('cursor', 'must come from a page of this conversation');
  if ((await taskOf(reader, id)) === undefined) return { ...empty, task_id: id };
  const { turns } = await turnsOf(reader, id);
  // The latest task may have no turn yet, and then the end of the one before it is the first that the user sees.
  if (count === undefined) return pageOf(reader, id, turns, PAGE_BYTES.first);
  return pageOf(reader, id, turns.slice(0, Number(count)), PAGE_BYTES.later);
}

function taskOf({ backend: { queries } }: Reader, id: string): Promise<Task | undefined> {
  return queries.cold.completed(() => queries.cold.kept.exact(id));
}

async function turnsOf(
  { backend, signal }: Reader,
  task: string,
): Promise<{ turns: Turn[]; cursor: string }> {
  const transcript = new Transcript();
  let [cursor, count] = ['', 0];
  for await (const piece of backend.output(task, { follow: false, signal })) {
    ({ cursor } = piece);
    if (piece.kind !== 'log') transcript.take({ ...piece, task });
    if ((count += 1) % PIECES_AT_ONCE === 0) await setImmediate();
  }
  return { turns: transcript.turns, cursor };
}

/** The last of these turns, up to and including the one that fills the page. */
async function pageOf(
  reader: Reader,
  task: string,
  all: readonly Turn[],
  bytesMax: number,
): Promise<TurnsPage> {
  const turns: EndedTurn[] = [];
  let left = all.length;
  for (let bytes = 0; left > 0 && bytes < bytesMax; left -= 1) {
    const turn = { task, chunks: chunksIn(all[left - 1]) };
    bytes += Buffer.byteLength(JSON.stringify(turn));
    turns.unshift(turn);
  }
  const next = left > 0 ? `${task}.${left}` : ((await taskOf(reader, task))?.durable?.predecessor ?? null);
  return { ...empty, task_id: task, turns, next_cursor: next };
}

/** Only what the output will show of these questions when their turn comes. One that is a large value is left out. */
async function queuedIn(reader: Reader, id: string): Promise<Message[]> {
  const { queries } = reader.backend;
  if (((await taskOf(reader, id))?.durable?.sent ?? 0) === 0) return [];
  const { messages } = await queries.cold.completed(() => queries.workflow({ id, saved: false }));
  return messages
    .flatMap(({ type, value }) => (type === 'question' && isRecord(value) ? questionIn(value) : []))
    .filter(({ problem }) => problem === undefined)
    .slice(0, QUEUED_MAX)
    .map((question) => forPage(question) as Message);
}
