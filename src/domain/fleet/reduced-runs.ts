/** What stays of a run that keeps only its name: see `retention/kept-names.ts`. */
import { truncated } from '../../lib/cut-text.ts';
import { utf8Length } from '../../lib/utf8-length.ts';
import type { RunRow } from '../archive/rows.ts';
import type { DecisionContext } from '../base/decision.ts';
import { fieldsWith, picked } from '../base/field-tables.ts';
import { given } from '../base/fields.ts';
import type { Task } from '../base/state.ts';
import { textIn } from '../base/stored-value.ts';
import { refusesRepeats, submittedDigestOf } from '../tasks/repeated-runs.ts';
import { specFields, taskFields } from '../tasks/task-fields.ts';
import { rowOfRun, taskOfRow } from './archived-runs.ts';
import { taskRow } from './task-rows.ts';

/** A longer result is given up, or the results of a few runs could take the space of many names. */
export const KEPT_RESULT_BYTES_MAX = 4_096;
const ERROR_LENGTH_MAX = 1_000;

const keptOfTask = fieldsWith(taskFields, 'reduced', 'keep');
const keptOfSpec = fieldsWith(specFields, 'reduced', 'keep');

/** `result` is that of the task, read back if it was in a segment. */
export function reducedRowOfRun(context: DecisionContext, task: Task, result: Task['result']): RunRow {
  return rowOfRun(context.state, reduced(context, task, result));
}

export function reducedRow(context: DecisionContext, row: RunRow): RunRow {
  if (row.isReduced === true) return row;
  const task = taskOfRow(row);
  return { ...row, task: taskRow(reduced(context, task, task.result)), isReduced: true };
}

function reduced(context: DecisionContext, task: Task, stored: Task['result']): Task {
  const { carried: _, propagated: __, ...options } = task.spec.options ?? {};
  const { message = '', name, code } = task.error ?? {};
  const error = task.error && { message: truncated(message, ERROR_LENGTH_MAX), ...given({ name, code }) };
  const text = textIn(stored);
  const result = text !== undefined && utf8Length(text) <= KEPT_RESULT_BYTES_MAX ? text : null;
  const lacksResult = result === null && (task.result ?? null) !== null;
  return {
    ...picked(task, keptOfTask),
    spec: { ...picked(task.spec, keptOfSpec), options, payload: 'null', notBefore: null, proposal: null },
    ...{ result, error, dueAt: null, interruptions: 0, falseDeaths: 0, valueBytes: 0 },
    attempts: task.attempts.slice(-1).map((each) => ({ ...each, error: null })),
    reduced: lacksResult ? 'withoutResult' : (task.reduced ?? 'withOutcome'),
    ...(refusesRepeats(context.state, task) && given({ payloadDigest: submittedDigestOf(context, task) })),
  };
}
