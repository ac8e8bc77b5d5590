/**
 * What a token without the scope `read` may learn from a write: ids, statuses, and what it sent itself. Responses are reduced to
 * the fields listed here, so a new route or a new field of a view reveals nothing by default.
 */
import type { FastifyRequest } from 'fastify';
import { searchesIn, type TaskChoice } from '../../domain/tasks/filters.ts';
import { ConclaveError, isAbout } from '../../domain/base/errors.ts';
import { taskTokenView } from './task-views.ts';
import { CYCLE_FIELD, CYCLE_TEXT } from '../../domain/workflows/call-cycles.ts';
import { isPublicRejection, rejectionView, type RejectionView } from '../../wire/messages/calls.ts';

declare module 'fastify' {
  interface FastifyContextConfig {
    /** Fields of the response that only repeat the request. Path parameters need not be listed. */
    readonly echoes?: readonly string[];
  }
}

const idsAndStatuses: ReadonlySet<string> = new Set([
  ...['task_id', 'task_ids', 'proposal_id', 'agent_id', 'status'],
  // Of a message, a bulk change and an election.
  ...['number', 'is_started', 'is_cancelled', 'count', 'before', 'has_leader', 'leader_id', 'term'],
  // A bulk change must tell whose state and messages it discards or keeps.
  ...[
    'actors',
    'skipped_actors',
    'skipped_instances',
    'skipped_hooks',
    'skipped_after_hook',
    'with_unread',
    'last_tries',
    'unreached',
  ],
  // Whoever may send a request gets its answer.
  'answer',
]);

/** The fields of `body` that the caller may see. */
export function visibleTo(request: FastifyRequest, body: object): object {
  const { taskToken, routeOptions } = request;
  if (taskToken !== null)
    return taskTokenView(body, routeOptions.config.taskToken?.shows ?? [], taskToken.grants);
  if (mayRead(request)) return body;
  // Such a route has already limited its response to what the voter may see.
  if (routeOptions.config.isForVoters === true && request.identity?.scopes.includes('vote') === true)
    return body;
  const sent = [...Object.keys(request.params ?? {}), ...(routeOptions.config.echoes ?? [])];
  return Object.fromEntries(
    Object.entries(body).filter(([field]) => idsAndStatuses.has(field) || sent.includes(field)),
  );
}

/** Throws `FORBIDDEN` for a search by a caller that may not read: the count of matches reveals a text piece by piece. */
export function checkMaySearch(request: FastifyRequest, choice: TaskChoice): void {
  const [filter] = searchesIn(choice);
  if (filter === undefined || mayRead(request)) return;
  throw new ConclaveError('FORBIDDEN', `the filter ${filter} needs a token that also has the scope read`);
}

/** What the caller may see of the stored error with which its request was rejected. */
export function rejectionFor(request: FastifyRequest, stored: unknown): RejectionView {
  const whole = rejectionView(stored);
  if (mayRead(request)) return whole;
  const { name, code, message } = whole;
  if (isPublicRejection(stored)) return { name, code, message };
  // The rest of the text names other actors.
  if (isAbout(whole, 'CONFLICT', CYCLE_FIELD))
    return { name: 'ConclaveError', code: 'CONFLICT', message: CYCLE_TEXT };
  return { name: 'Error', message: 'the request has failed' };
}

export function mayRead({ identity }: FastifyRequest): boolean {
  return identity === null || identity.scopes.includes('read');
}
