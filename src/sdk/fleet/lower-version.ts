/** Lowers the version that tasks need, after a rollback. */
import { invalidField } from '../../domain/base/errors.ts';
import { isRecord } from '../../domain/base/fields.ts';
import { counted } from '../../lib/counted.ts';
import { checkNames } from '../../wire/validation/unknown-name.ts';
import type { Caller } from '../requests/caller.ts';
import { flag, positiveNumber } from '../options/option-values.ts';
import type { AnswerTo, Sendable } from '../../wire/operations.ts';
import type { LowerMessage } from '../../wire/messages/admin.ts';

export interface LowerVersionOptions {
  /** Id of the only task to lower. Default: every open or failed task of the type. */
  readonly task?: string | undefined;
  /** Counts the tasks without changing them. Default false. */
  readonly dryRun?: boolean | undefined;
  /** Recorded in the ledger. Default none. */
  readonly reason?: string | undefined;
}

export function lowerVersion(
  { caller }: { readonly caller: Pick<Caller, 'call'> },
  given: string | { readonly type: string },
  version: number,
  options: LowerVersionOptions,
): Promise<{ readonly count: number; readonly warnings?: readonly string[] }> {
  checkNames<LowerVersionOptions>(options, { task: true, dryRun: flag, reason: true });
  const problem = positiveNumber(version);
  if (problem !== null) throw invalidField('version', problem);
  const type = isRecord(given) ? given.type : given;
  return lowerInSteps((body) => caller.call('lowerVersion', body), { type, version, ...options });
}

/** `ask` performs one batch. If it throws, so does this function; calling again continues the work. */
export async function lowerInSteps(
  ask: (body: Sendable<LowerMessage>) => Promise<AnswerTo<'lowerVersion'>>,
  request: Sendable<LowerMessage>,
): Promise<{ readonly count: number; readonly warnings?: readonly string[] }> {
  for (let count = 0, ranAbove = 0; ;) {
    const answer = await ask(request);
    count += answer.count;
    ranAbove += answer.ranAbove ?? 0;
    if (!answer.isDone) continue;
    return ranAbove === 0 ? { count } : { count, warnings: [warningOfUnguarded(ranAbove, request.version)] };
  }
}

function warningOfUnguarded(count: number, version: number): string {
  return (
    `a higher version has run ${counted(count, 'workflow')} of these, and no guard protects version ${version} from what that did: ` +
    'it runs a renamed step again, reads results in their newer shape, and leaves out what only the newer code would wait for or undo'
  );
}
