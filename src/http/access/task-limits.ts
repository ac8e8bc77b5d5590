/**
 * Keeps a visitor from locking out the others of its task, and a task from locking out other tasks. Streams are counted apart from
 * calls, so that a page which cannot follow a task can still call it. A visitor's rate is limited in `app.ts`, like that of any client,
 * and a task's streams in `server-sent-events.ts`.
 */
import type { FastifyReply, FastifyRequest } from 'fastify';
import { TASK_OPEN_CALLS_MAX, VISITOR_OPEN_REQUESTS_MAX } from '../requests/limits.ts';
import { PageLimit, RateLimit } from '../requests/problem.ts';
import type { TaskToken } from './task-tokens.ts';

/** The number of open responses for each key. */
export class OpenCounts {
  readonly #counts = new Map<string, number>();

  of(key: string): number {
    return this.#counts.get(key) ?? 0;
  }

  /** Counts the response until it closes. */
  add(key: string, { raw }: FastifyReply): void {
    if (raw.destroyed) return;
    this.#counts.set(key, this.of(key) + 1);
    raw.once('close', () => {
      const left = this.of(key) - 1;
      if (left === 0) this.#counts.delete(key);
      else this.#counts.set(key, left);
    });
  }
}

export function kindOfRequest({ routeOptions }: FastifyRequest): 'streams' | 'calls' {
  return routeOptions.config.isStream === true ? 'streams' : 'calls';
}

/** The limiter throws `LIMIT_REACHED`. What a visitor's own limits refuse does not count against its task. */
export function taskLimiter(perSecond: number): (token: TaskToken, reply: FastifyReply) => void {
  const open = new OpenCounts();
  const recent = new Map<string, number>();
  let since = 0;
  return ({ subject, visitor }, reply) => {
    const kind = kindOfRequest(reply.request);
    const [own, shared] = [`${kind} by ${visitor}`, `${kind} of ${subject}`];
    if (open.of(own) >= VISITOR_OPEN_REQUESTS_MAX)
      throw new PageLimit(`this visitor has reached its limit of ${VISITOR_OPEN_REQUESTS_MAX} open ${kind}`);
    if (open.of(shared) >= TASK_OPEN_CALLS_MAX)
      throw new PageLimit(`this task has reached its limit of ${TASK_OPEN_CALLS_MAX} open calls`);
    // The wall clock may be set back.
    if (Math.abs(Date.now() - since) >= 1_000) {
      since = Date.now();
      recent.clear();
    }
    const count = recent.get(shared) ?? 0;
    if (count >= perSecond) throw new RateLimit(perSecond, 'for this task');
    recent.set(shared, count + 1);
    open.add(own, reply);
    if (kind === 'calls') open.add(shared, reply);
  };
}
