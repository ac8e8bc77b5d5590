/**
 * Sends a seeded stream of concurrent requests and checks every response. Elections are rare, because each pauses the fleet, and
 * drained agents are resumed.
 */
import { ANSWER_WAIT_MS_MAX } from '../../src/http/requests/limits.ts';
import * as fc from 'fast-check';
import { clientOf, type FuzzClient } from './fuzz-client.ts';
import type { ApiDocument, Operation } from './fuzz-document.ts';
import { Judge } from './fuzz-checks.ts';
import { requestOf, type FuzzRequest } from './fuzz-request.ts';
import { verdictOf } from './fuzz-verdict.ts';

export interface FuzzOptions {
  readonly url: string;
  readonly document: ApiDocument;
  readonly seed: number;
  readonly requests: number;
  /** Ids of agents that exist. */
  readonly agents: readonly string[];
}

const SOCKETS = 16;
/** Requests are generated in batches, because a body can be a megabyte. */
const BATCH = 250;
/** The number of responses after an election during which a 503 is acceptable. */
const UNSETTLED_ANSWERS = 100;

/** Relative frequencies of operations. The default is 10. */
const weights: Readonly<Record<string, number>> = {
  createTask: 40,
  propose: 20,
  castBallot: 20,
  drainAgent: 3,
  retireAgent: 3,
  pauseWork: 3,
  resumeAgent: 5,
};
/** Operations that would block other work, and the operations that undo them. */
const ended: Readonly<Record<string, string>> = {
  drainAgent: 'resumeAgent',
  retireAgent: 'resumeAgent',
  pauseWork: 'resumeWork',
};
/** One election per this many requests. */
const REQUESTS_PER_ELECTION = 500;

export async function fuzz(options: FuzzOptions): Promise<Judge> {
  const { url, document, agents, requests } = options;
  const client = clientOf({ url, sockets: SOCKETS, agents });
  const judge = new Judge(document);
  const queue = streamOf(options);
  const elections = { running: 0, answersUntil: 0 };
  let answers = 0;
  const work = async (): Promise<void> => {
    for (let next = await queue.next(); next.done !== true; next = await queue.next()) {
      const request = next.value;
      const isElection = request.operation.id === 'triggerElection';
      if (isElection) elections.running += 1;
      const wasUnsettled = elections.running > 0;
      const segments = client.segmentsOf(request);
      const answer = await client.send(request, segments);
      answers += 1;
      if (isElection) {
        elections.running -= 1;
        elections.answersUntil = answers + UNSETTLED_ANSWERS;
      }
      const isUnsettled = wasUnsettled || elections.running > 0 || answers <= elections.answersUntil;
      const verdict = verdictOf(document, request, segments);
      judge.hear({ request, verdict, segments, answer, isUnsettled });
      const end = ended[request.operation.id];
      if (end !== undefined && answer.status === 200) await undo(client, document, { end, segments });
    }
  };
  await Promise.all(Array.from({ length: SOCKETS }, work));
  client.close();
  if (answers !== requests) judge.fault('some requests had no answer', String(requests - answers));
  return judge;
}

async function undo(
  client: FuzzClient,
  { operations }: ApiDocument,
  { end, segments }: { readonly end: string; readonly segments: ReadonlyMap<string, string> },
): Promise<void> {
  const operation = operations.find(({ id }) => id === end);
  if (operation === undefined) throw new Error(`there is no ${end}`);
  const empty = { path: {}, query: [], headers: [], contentType: null, body: null };
  await client.send({ operation, ...empty }, segments);
}

async function* streamOf({ document, seed, requests }: FuzzOptions): AsyncGenerator<FuzzRequest, undefined> {
  const election = document.operations.find(({ id }) => id === 'triggerElection');
  const others = document.operations.filter((each) => each !== election);
  const weighted = (operation: Operation) => ({
    weight: weights[operation.id] ?? 10,
    arbitrary: requestOf(operation),
  });
  const stream = fc.oneof(...others.map(weighted));
  const trigger = election === undefined ? stream : requestOf(election);
  for (let made = 0; made < requests; made += BATCH) {
    const isDue = (i: number): boolean => (made + i + 1) % REQUESTS_PER_ELECTION === 0;
    const size = Math.min(BATCH, requests - made);
    const [ordinary, elections] = (await Promise.all(
      [stream, trigger].map((each) => fc.sample(each, { seed: seed + made, numRuns: size })),
    )) as [FuzzRequest[], FuzzRequest[]];
    for (const [i, each] of ordinary.entries()) yield isDue(i) ? (elections[i] ?? each) : patient(each);
  }
  return undefined;
}

const WAITED_SECONDS = 0.05;

/** Gives a short deadline to a wait for an answer and to an awaited proposal. */
function patient(request: FuzzRequest): FuzzRequest {
  const { query, body } = request;
  if (/^(requestSnapshot|callActor)/.test(request.operation.id)) {
    const timeouts = query.filter(([name]) => name === 'timeout_ms').map(([, value]) => value);
    const isLong = timeouts.every((ms) => /^\d{3,}$/.test(ms) && Number(ms) <= ANSWER_WAIT_MS_MAX);
    const others = query.filter(([name]) => name !== 'timeout_ms');
    return isLong && timeouts.length < 2 ? { ...request, query: [...others, ['timeout_ms', '50']] } : request;
  }
  const isWaiting = query.some(([name, value]) => name === 'wait' && value === 'true');
  if (!isWaiting || body === null) return request;
  try {
    const proposal = JSON.parse(body.toString('utf8')) as Record<string, unknown> | null;
    const seconds = proposal?.['timeout_seconds'] ?? WAITED_SECONDS;
    if (
      proposal === null ||
      typeof proposal !== 'object' ||
      typeof seconds !== 'number' ||
      seconds < WAITED_SECONDS
    )
      return request;
    const soon = { ...proposal, timeout_seconds: WAITED_SECONDS };
    return { ...request, body: Buffer.from(JSON.stringify(soon)) };
  } catch {
    return request;
  }
}
