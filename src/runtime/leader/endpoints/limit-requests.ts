/** The leader's handlers for setting, removing and listing limits. */
import { decideLimit } from '../../../domain/limits/decide-limits.ts';
import { invalid } from '../../../domain/base/errors.ts';
import { decideOnce } from '../../../domain/tasks/decide-tasks.ts';
import type { Incoming } from '../../../ports.ts';
import type { LimitMessage } from '../../../wire/messages/limits.ts';
import type { Leader } from '../leader.ts';
import { nameOf } from '../requests/submission.ts';

type LimitSpec = NonNullable<Parameters<typeof decideLimit>[2]>;

export function setLimit(leader: Leader, body: LimitMessage, message: Incoming): void {
  changeLimit(leader, body, message, specIn(body));
}

export function removeLimit(leader: Leader, body: LimitMessage, message: Incoming): void {
  if (Object.keys(specIn(body)).length === 0) changeLimit(leader, body, message, null);
  else
    leader.requestQueue.reject(
      message,
      invalid([{ field: 'remove', message: 'cannot be combined with a new limit' }]),
    );
}

function specIn({ name: _, remove: __, reason: ___, key: ____, ...spec }: LimitMessage): LimitSpec {
  return spec;
}

/** A `spec` of null removes the limit. The request key keeps a late retry from undoing a later change. */
function changeLimit(leader: Leader, body: LimitMessage, message: Incoming, spec: LimitSpec | null): void {
  const { name, reason } = body;
  const request = nameOf(body, message.data, () => leader.options.random.id());
  leader.requestQueue.decide(message, {
    decide: (context) => {
      const asked = { ...context.asked, ...(reason === undefined ? {} : { reason }) };
      const decide = () => decideLimit({ ...context, asked }, name, spec);
      return decideOnce(context, request, { tasks: [], decide, again: () => [] });
    },
    view: (warnings) => (warnings.length === 0 ? { name } : { name, warnings }),
  });
}

export function listLimits(leader: Leader, _: unknown, message: Incoming): void {
  leader.requestQueue.read(message, () => leader.queries.limits(), false);
}
