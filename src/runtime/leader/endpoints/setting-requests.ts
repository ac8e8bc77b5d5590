/** Handles an operator's request to reset a stored setting. It shares the subject of `remove`. */
import type { DecisionContext, Verdict } from '../../../domain/base/decision.ts';
import { given } from '../../../domain/base/fields.ts';
import { decideResetSetting } from '../../../domain/settings/decide-settings.ts';
import { decideOnce } from '../../../domain/tasks/decide-tasks.ts';
import type { Incoming } from '../../../ports.ts';
import type { RequestOf } from '../../../wire/operations.ts';
import type { Leader } from '../leader.ts';
import { nameOf } from '../requests/submission.ts';

/** A retry must not be decided again: an agent may have given a new value since. */
export function resetSetting(
  { requestQueue, options }: Leader,
  body: RequestOf<'resetSetting'>,
  message: Incoming,
): void {
  const { setting, reason } = body;
  const name = nameOf(body, message.data, () => options.random.id());
  const decide = (context: DecisionContext): Verdict<null> =>
    decideResetSetting({ ...context, asked: { ...context.asked, ...given({ reason }) } }, setting);
  requestQueue.decide(message, {
    decide: (context) =>
      decideOnce(context, name, { tasks: [], decide: () => decide(context), again: () => null }),
    view: () => ({ setting }),
  });
}
