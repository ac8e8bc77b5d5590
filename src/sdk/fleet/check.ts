/** `fleet.check`. The check of handlers needs the journal, which other clients do not, so it is loaded at its first use. */
import type { CheckedHandlers, HandlerCheckOptions, HandlerCheckReport } from '../check/types.ts';
import { isTaskType } from '../tasks/task-type.ts';
import type { FleetSession } from './session.ts';
import { checkMachine, type CheckReport } from './statecharts.ts';

export async function check(
  session: FleetSession,
  code: object,
  options: HandlerCheckOptions,
): Promise<CheckReport | HandlerCheckReport> {
  if (isTaskType(code)) return await checkMachine(session, code, options);
  const { checkHandlers } = await import('../check/check-handlers.ts');
  return await checkHandlers(session, code as CheckedHandlers, options);
}
