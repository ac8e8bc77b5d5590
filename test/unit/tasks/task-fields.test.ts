/** The rows of a task write their columns by hand, so the tables of its fields must agree with them. */
import { expect, test } from 'vitest';
import { fieldsWith, recordOf } from '../../../src/domain/base/field-tables.ts';
import { FORMAT_LATEST } from '../../../src/domain/base/format-table.ts';
import { taskIn, taskRow } from '../../../src/domain/fleet/task-rows.ts';
import { specFields, taskFields } from '../../../src/domain/tasks/task-fields.ts';
import { durableFields } from '../../../src/domain/workflows/durable-fields.ts';
import { emptyWorkflow } from '../../../src/domain/workflows/workflow-state.ts';

const added = (table) => recordOf(fieldsWith(table, 'stored', 'added'), (name) => [name]);

test('every field of a task, its spec and its durable part comes back from its row', () => {
  const spec = {
    ...{ id: 'id', type: 'job', payload: '1', priority: 2, requiredCapabilities: ['gpu'], target: 'target' },
    ...{ maxRetries: 3, runTimeoutMs: 4, notBefore: 5, proposal: 'vote', traceparent: 'trace' },
    options: { name: 'name' },
    tick: { schedule: 's', at: 6, isManual: true },
    parent: { id: 'parent', key: 'key', level: 1 },
    ...added(specFields),
  };
  const durable = { ...emptyWorkflow(), ...added(durableFields) };
  const task = {
    ...{ spec, durable, ordinal: 7, submittedAt: 8, status: 'failed', dueAt: 9, attempt: 10, failures: 11 },
    ...{ attempts: [], result: '2', error: { message: 'broke' }, endedAt: 12, changed: 13 },
    ...{ interruptions: 14, falseDeaths: 15, retriedAt: 16 },
    ...added(taskFields),
  };
  const read = taskIn(JSON.parse(JSON.stringify(taskRow(task))), FORMAT_LATEST);
  expect(read).toMatchObject(task);
  // A row with `stored: 'column'` for which no column exists would lose its field.
  expect(Object.keys(taskFields).filter((name) => !(name in task))).toEqual(['output', 'valueBytes']);
  expect(Object.keys(specFields).filter((name) => !(name in spec))).toEqual([]);
  expect(Object.keys(durableFields).filter((name) => !(name in durable))).toEqual([]);
});
