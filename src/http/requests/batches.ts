/**
 * Serves several of a page's messages, requests and calls in one HTTP request. Each gets the status and body that it would get alone.
 *
 * An item is stored before the next is looked at, and their answers are awaited together. The batch stops at the first item that was not
 * stored and may be retried, so no later one overtakes it. The page sends the rest again.
 */
import { setMaxListeners } from 'node:events';
import { ConclaveError } from '../../domain/base/errors.ts';
import { errorFor } from '../access/task-views.ts';
import type { Backend } from '../backend.ts';
import { documentOf } from './problem.ts';
import { withAnswerWait, type SendOutcome, type StoredSend } from './sending.ts';
import type { Exchange } from './writes.ts';

/** Each of `stores` checks and stores one item. */
export function sendBatch(
  backend: Backend,
  exchange: Exchange,
  stores: readonly (() => Promise<StoredSend>)[],
): Promise<SendOutcome[]> {
  const { request, reply } = exchange;
  if (request.taskToken === null) throw new ConclaveError('FORBIDDEN', 'only a task token may send a batch');
  const refusalOf = (error: unknown): SendOutcome => {
    const body = documentOf(errorFor(request, error), request.id);
    // An unexpected error fails the whole request, where it is logged. The keys make its repeat safe.
    if (body.code === 'INTERNAL') throw error;
    return { status: body.status, body };
  };
  return withAnswerWait(backend, exchange, async ({ signal, startTimer }) => {
    // Each item listens to these.
    setMaxListeners(0, signal, reply.raw, request.raw.socket);
    const outcomes: Promise<SendOutcome>[] = [];
    for (const store of stores) {
      try {
        // The request itself has counted for the first item.
        if (outcomes.length > 0) await countFurtherCall(exchange);
        const outcome = (await store()).outcome(signal).catch(refusalOf);
        // It is awaited below.
        outcome.catch(() => undefined);
        outcomes.push(outcome);
      } catch (error) {
        const refusal = refusalOf(error);
        outcomes.push(Promise.resolve(refusal));
        if (refusal.status === 429 || refusal.status >= 500) break;
      }
      if (signal.aborted) break;
    }
    startTimer();
    return Promise.all(outcomes);
  });
}

/** Throws `LIMIT_REACHED`. */
async function countFurtherCall({ request, reply }: Exchange): Promise<void> {
  await request.server.limitClient(request);
  if (request.taskToken !== null) request.server.limitTask(request.taskToken, reply);
}
