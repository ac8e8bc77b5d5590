/** What a schema means for a value that is already stored. */
import { ConclaveError } from '../../../domain/base/errors.ts';
import { markDivergence } from '../../../runtime/agent/attempts/divergence.ts';
import type { SavedValue } from '../../../runtime/agent/workflows/workflow-attempt.ts';
import { FILLED_RECORD, KeptDefaults } from '../../../values/kept-defaults.ts';
import type { Journal } from '../journal/journal.ts';
import type { Operation, StepOutcome } from '../journal/operation.ts';
import { bytesOf } from './parts.ts';

/** Runs `receive` with the defaults of this operation's value, and has the new ones stored before any step that follows. */
export async function withDefaults<Result>(
  journal: Journal,
  operation: Pick<Operation, 'name' | 'after'> & Partial<Pick<Operation, 'scope'>>,
  receive: (defaults: KeptDefaults) => Result | Promise<Result>,
): Promise<Result> {
  const { attempt, definition, names, outbox, recorder, records } = journal;
  const name = `${operation.name} ${FILLED_RECORD}`;
  const defaults = new KeptDefaults({
    attempt,
    temporal: definition.temporal,
    stored: () => records.get(name)?.value,
  });
  const result = await receive(defaults);
  const filled = defaults.takeRecord(name);
  if (filled === undefined) return result;
  const problem = names.reserveSpare(name) ? null : names.reserve(name, operation.name);
  if (problem !== null) return journal.fail(problem);
  const { after, scope = null } = operation;
  // A retry that forgets the operation forgets this too.
  const record = {
    ...filled,
    // The undos of a call read the results of its children one by one.
    value: { ...(records.get(name)?.value as object | undefined), ...filled.value },
    journal: { after, ...recorder.checkpoint(after, scope !== null).journal, of: operation.name },
  };
  outbox.add({ values: [record] }, 'beforeEffects', bytesOf(record.value));
  records.addInner(record);
  return result;
}

/** The outcome of a check that an earlier attempt passed. Rejects, which ends the attempt, if the schema has changed so that it fails. */
export async function replayedThrough(
  { attempt }: Journal,
  { kind, name }: Operation,
  checked: Promise<unknown>,
): Promise<StepOutcome> {
  try {
    return { value: await checked };
  } catch (error) {
    const refusal = new ConclaveError(
      'CONFLICT',
      `the schema of ${name} refuses the value that is stored for this task, whose startVersion is ${attempt.startVersion}: ${(error as Error).message}; ` +
        'let the schema accept it, or retry the task with from',
      { cause: error },
    );
    throw markDivergence(refusal, { expected: { kind, name }, instead: { kind, name } });
  }
}

/** Like `replayedThrough`, for a message or a child's result, whose refusal the handler may have caught the first time. */
export async function replayedInput(
  journal: Journal,
  operation: Operation,
  saved: SavedValue,
  checked: Promise<unknown>,
): Promise<StepOutcome> {
  // A record of format 3 does not say whether the schema had refused it.
  if (saved.journal === undefined) return outcomeOf(checked);
  if (saved.journal.mark !== 'refused') return replayedThrough(journal, operation, checked);
  const outcome = await outcomeOf(checked);
  if ('error' in outcome) return outcome;
  return {
    error: new ConclaveError(
      'INVALID',
      `the value of ${operation.name} did not match its schema when it arrived`,
    ),
  };
}

export function outcomeOf(checked: Promise<unknown>): Promise<StepOutcome> {
  return checked.then(
    (value) => ({ value }),
    (error: unknown) => ({ error }),
  );
}
