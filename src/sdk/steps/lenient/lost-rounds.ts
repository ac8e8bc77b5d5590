/**
 * Notices that a deployment has shortened a loop before `continueAsNew`. The successor would get the state of an earlier round, and so
 * repeat the effects of the later rounds, or forget their messages.
 *
 * A removed step also leaves records that the replay does not claim, and is harmless. The names tell the two apart: `pay-7` belongs to a
 * lost round if the code still has `pay-#`, and has stopped using it before that record.
 */
import { ConclaveError } from '../../../domain/base/errors.ts';
import { isStepKind } from '../../../domain/workflows/step-kinds.ts';
import { foldedName } from '../../../domain/workflows/step-names.ts';
import { markDivergence } from '../../../runtime/agent/attempts/divergence.ts';
import { operationOf, type History, type RecordedWork } from '../journal/history.ts';

/** Call when the handler has returned a continuation with this payload. `begun` has the names of all its operations in this attempt. */
export function refusalOfLostRounds(
  history: History,
  begun: Iterable<string>,
  payload: unknown,
): ConclaveError | null {
  if (history.unclaimed === 0) return null;
  const entries = history.entries.filter(({ saved }) => isStepKind(saved.kind));
  const claimed = entries.filter(({ state }) => state !== 'unclaimed');
  const latest = new Map(claimed.map((each) => [patternOf(each), each.after]));
  // Work that is new in this attempt follows every record, so the code has not stopped using its pattern.
  const recorded = new Set(entries.map(({ name }) => name));
  for (const name of begun) if (!recorded.has(name)) latest.delete(foldedName(name));
  const later = entries.filter(
    (each) => each.state === 'unclaimed' && each.after >= (latest.get(patternOf(each)) ?? Infinity),
  );
  const rounds = new Set(claimed.map(roundOf));
  // A step that is missing from a round which the replay has passed was only made conditional.
  const lost = later.find((each) => hasMessage(each) || (hasEffect(each) && !rounds.has(roundOf(each))));
  // A successor without a payload begins in the same way after any number of rounds.
  if (lost === undefined || ((payload ?? null) === null && areWholeRounds(later, claimed))) return null;
  const error = new ConclaveError(
    'CONFLICT',
    `the handler continues as new before ${lost.name}, so its successor would forget or repeat the later rounds of that loop; ` +
      'keep the earlier number of rounds for tasks that have begun, as with startVersion, and retry the task',
  );
  return markDivergence(error, { expected: operationOf(lost), instead: null });
}

/** Whether the later rounds stop where the last replayed one does, or at the wait that begins the next. */
function areWholeRounds(later: readonly RecordedWork[], claimed: readonly RecordedWork[]): boolean {
  const [first, last] = [later[0], later.at(-1)] as [RecordedWork, RecordedWork];
  const closing = claimed.map(patternOf).findLast((pattern) => pattern.includes('#'));
  if (last.order < Infinity) return patternOf(last) === closing;
  return !hasEffect(last) && [closing, patternOf(first)].includes(patternOf(last));
}

function patternOf({ name }: RecordedWork): string {
  return foldedName(name);
}

/** The numbers in its name. */
function roundOf({ name }: RecordedWork): string {
  return name.match(/\d+/g)?.join() ?? '';
}

function hasMessage({ saved, order }: RecordedWork): boolean {
  return saved.kind === 'receive' && order < Infinity && saved.journal?.mark === undefined;
}

function hasEffect({ saved }: RecordedWork): boolean {
  return saved.kind !== 'sleep' && saved.kind !== 'receive';
}
