/** The leader's handlers for setting, removing and listing limits. */
import { decideLimit } from '../../../domain/limits/decide-limits.ts';
import { invalid } from '../../../domain/base/errors.ts';
import { decideOnce } from '../../../domain/tasks/decide-tasks.ts';
import type { Incoming } from '../../../ports.ts';
import type { LimitMessage } from '../../../wire/messages/limits.ts';
import type { Leader } from '../leader.ts';
import { nameOf } from '../requests/submission.ts';

/** The request key keeps a late retry from undoing a later change. */
export function changeLimit(leader: Leader, body: LimitMessage, message: Incoming): void {
  const { name, remove, reason, key: _, ...spec } = body;
  if (remove === true && Object.keys(spec).length > 0) {
    leader.requestQueue.reject(
      message,
      invalid([{ field: 'remove', message: 'cannot be combined with a new limit' }]),
    );
    return;
  }
  const request = nameOf(body, message.data, () => leader.options.random.id());
  leader.requestQueue.decide(message, {
    decide: (context) => {
      const asked = { ...context.asked, ...(reason === undefined ? {} : { reason }) };
      const decide = () => decideLimit({ ...context, asked }, name, remove === true ? null : spec);
      return decideOnce(context, request, { tasks: [], decide, again: () => null });
    },
    view: () => ({ name }),
  });
}

export function listLimits(leader: Leader, _: unknown, message: Incoming): void {
  leader.requestQueue.read(message, () => leader.queries.limits(), false);
}
