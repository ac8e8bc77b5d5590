/** `fleet.check`. The check of handlers needs the journal, which other clients do not, so it is loaded at its first use. */
import type { CheckedHandlers, HandlerCheckOptions, HandlerCheckReport } from '../check/types.ts';
import type { FleetSession } from './session.ts';
import { instanceCheckOf, type CheckReport } from './statecharts.ts';
import { invalidField } from '../../domain/base/errors.ts';
import { definitionOf } from '../definition/definition.ts';
import { signalIn } from './tasks.ts';
import { isTaskType } from '../definition/typed-tasks.ts';

export async function check(
  session: FleetSession,
  code: object,
  options: HandlerCheckOptions,
): Promise<CheckReport | HandlerCheckReport> {
  if (isTaskType(code)) {
    const checkInstances = instanceCheckOf(definitionOf(code));
    if (checkInstances !== undefined) return await checkInstances(session, { signal: signalIn(options) });
    throw invalidField(
      'type',
      'must be what defineMachine returns, or defineActor; for a workflow, pass the result of its `handle`',
    );
  }
  const { checkHandlers } = await import('../check/check-handlers.ts');
  return await checkHandlers(session, code as CheckedHandlers, options);
}
