/** Some writes ignore fields that they do not know. One that ignored a request for a dry run would make the change. */
import type { preHandlerHookHandler } from 'fastify';
import { invalidField } from '../../domain/base/errors.ts';
import { isRecord } from '../../domain/base/fields.ts';

const spellings = ['dry_run', 'dryRun', 'dry-run'];

/** A hook that refuses a dry run in the query, and in the body of a route that has no schema for it. */
export function refusingDryRun({
  hasBodySchema,
}: {
  readonly hasBodySchema: boolean;
}): preHandlerHookHandler {
  return ({ query, body }, _reply, done) => {
    const field = spellings.find((name) => isSet(query, name) || (!hasBodySchema && isSet(body, name)));
    if (field === undefined) done();
    else
      done(invalidField(field, 'is not supported here; a call that has a dry run takes dry_run in its body'));
  };
}

function isSet(fields: unknown, name: string): boolean {
  const value = isRecord(fields) ? fields[name] : undefined;
  return value !== undefined && value !== null && value !== false && value !== 'false';
}
