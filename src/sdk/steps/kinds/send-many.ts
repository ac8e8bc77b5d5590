/**
 * `sendMany` in a workflow: a step that makes the client's requests. The leader keeps the cursor under the step's key, so a later try or
 * attempt continues it, and the journal has one record however many tasks there are.
 */
import { ConclaveError } from '../../../domain/base/errors.ts';
import { progressKeptMs } from '../../../domain/messages/bulk-sends-model.ts';
import { sendManyChecks, type StepSender } from '../../tasks/bulk-send.ts';
import { undoChecks } from '../journal/declaration.ts';
import type { Journal } from '../journal/journal.ts';
import type { End, Operation } from '../journal/operation.ts';
import type { SendManyStepOptions, StepInfo, StepOptions } from '../steps.ts';
import { checkedOptions, flagCheck } from './options.ts';
import { stepBehaviour } from './step.ts';

const OUTAGE_BACKOFF_MS = 2_000;

interface Parts {
  readonly journal: Journal;
  readonly id: string;
  /** What the step keys derive from. */
  readonly keyId: string;
  readonly sendMany: StepSender;
}

export function sendManyStep(
  { journal, id, keyId, sendMany }: Parts,
  name: string,
  filter: object,
  message: unknown,
  given: SendManyStepOptions = {},
): Promise<unknown> {
  const { attempt } = journal;
  return journal.begin(name, 'step', () => {
    const checks = { ...sendManyChecks, cancellable: flagCheck, ...undoChecks };
    const { cancellable, undo, commits, ...options } = checkedOptions(given, checks, '{ limit: 500 }');
    const notBefore = Math.max(attempt.startAt, journal.scopes.handler.latestEndAt);
    let mayHaveBegun = false;
    let step = '';
    const send = ({ key, signal }: StepInfo): Promise<unknown> => {
      step = key;
      // The leader may have forgotten an earlier try. It then refuses, so that no task gets the message twice.
      const continues = mayHaveBegun && attempt.now() - notBefore >= progressKeptMs.withKey;
      const from = { id, attempt: attempt.number, step };
      return sendMany(filter, message, options, { from, signal, ...(continues && { continues }) });
    };
    const own = { cancellable, undo, commits, retryAfter } as StepOptions;
    const behaviour = stepBehaviour(journal, keyId, name, send, own);
    const run = async (operation: Operation): Promise<End> => {
      mayHaveBegun = operation.isCutOff || (operation.saved ?? attempt.retry) !== undefined;
      const end = await behaviour.run(operation);
      return 'value' in end.outcome ? { ...end, changes: { sentMany: [step] } } : end;
    };
    return { ...behaviour, run };
  });
}

/** The fleet's own trouble uses no try. A missing permission or an unindexed task may pass, and so gets the tries of any step. */
function retryAfter(error: unknown): number | false | undefined {
  if (!(error instanceof ConclaveError)) return undefined;
  if (error.isRetryable || error.code === 'CLOSED') return OUTAGE_BACKOFF_MS;
  return error.code === 'INVALID' || error.code === 'TOO_LARGE' ? false : undefined;
}
