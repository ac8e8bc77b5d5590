/** What an audit line takes from a request and its response. Only listed fields are taken, so a new field is not logged by default. */
import type { FastifyRequest } from 'fastify';
import { isRecord } from '../../domain/base/fields.ts';
import { truncated } from '../../lib/cut-text.ts';
import { isIdName } from '../../lib/parse/name.ts';
import { isProxyUser } from '../access/proxy-sign-in.ts';
import type { AuditedCaller } from './audit-log.ts';

/** A refused request may have a text of any length in any field. */
const TEXT_LENGTH_MAX = 255;
const IDS_MAX = 1_000;

export function callerOf({ identity, taskToken }: FastifyRequest, address: string | null): AuditedCaller {
  if (identity === null) return { who: null, via: null, address };
  const via = taskToken !== null ? 'task-token' : isProxyUser(identity) ? 'proxy' : 'token';
  return { who: identity.name, via, address };
}

/** Without the query, and without the start of an absolute URL, which may have a password. */
export function pathOf({ url }: FastifyRequest): string {
  return truncated(/^\/[^?#]*/.exec(url)?.[0] ?? '', TEXT_LENGTH_MAX);
}

const ofBody = [
  'task_id',
  'ids',
  'status',
  'task_type',
  'name',
  'method',
  'reminder',
  'proposal_type',
  'proposer',
  'voter',
  'decision',
  'dry_run',
];
const ofResponse = ['task_id', 'task_ids', 'proposal_id', 'count'];

/** The ids and names of what the request has addressed or created. The path comes last, so that a body cannot pose as another target. */
export function targetOf({ params, body, is404 }: FastifyRequest, response: unknown): object {
  return {
    ...loggableIn(body, ofBody),
    ...loggableIn(response, ofResponse),
    ...(!is404 && loggableIn(params, Object.keys(params ?? {}))),
  };
}

/** Those of the fields that are texts, numbers, flags or lists of ids. */
export function loggableIn(source: unknown, fields: readonly string[]): Record<string, unknown> {
  const found: Record<string, unknown> = {};
  for (const field of fields) {
    const value = isRecord(source) ? source[field] : undefined;
    if (typeof value === 'string') found[field] = truncated(value, TEXT_LENGTH_MAX);
    else if (typeof value === 'number' || typeof value === 'boolean') found[field] = value;
    else if (Array.isArray(value))
      found[field] = value.slice(0, IDS_MAX).filter((each) => typeof each === 'string' && isIdName(each));
  }
  return found;
}
