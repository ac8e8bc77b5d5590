/** `cancel` and `retry` of many tasks: which are meant, how many there are, and the question before anything is changed. */
import type { Command } from 'commander';
import { createInterface } from 'node:readline/promises';
import { given } from '../domain/fields.ts';
import type { BulkChange } from '../domain/decide-bulk.ts';
import { invalidField } from '../domain/errors.ts';
import type { BulkOptions, BulkResult, Fleet, TaskSelection } from '../index.ts';
import { taskStatuses } from '../domain/statuses.ts';
import { printAnswer, remark } from './output.ts';
import { integer, name, oneOf, text } from './values.ts';

interface Options extends Omit<TaskSelection, 'ids'> {
  readonly before?: number;
  readonly dryRun?: true;
  readonly yes?: true;
}

const filters = ['status', 'type', 'agent', 'capability', 'text', 'code', 'all'] as const;

export function addManyOptions(command: Command): void {
  command
    .argument('[id]', 'of one task', text('id', { min: 1, max: 63 }))
    .option('--status <status>', 'all that stand there', oneOf('status', taskStatuses))
    .option('--type <type>', 'all of this type', name('type'))
    .option('--agent <id>', 'all whose latest attempt this agent has, or had', name('agent'))
    .option('--capability <name>', 'all that require it', name('capability'))
    .option('--text <text>', 'all with this in their target', text('text', { min: 1, max: 255 }))
    .option('--code <code>', 'all that failed with this error', text('code', { min: 1, max: 255 }))
    .option('--all', 'every task')
    .option('--before <sequence>', 'none that an entry after this one changed', integer('before', { min: 0 }))
    .option('--dry-run', 'only say how many')
    .option('--yes', 'do not ask');
}

/** One is named, or many are said by a filter, before anybody is asked. Throws `INVALID`. */
export function checkChoice(id: string | undefined, options: object): void {
  const first = [...filters, 'before', 'dryRun'].find((key) => key in options);
  if (id !== undefined && first !== undefined)
    throw invalidField(first, 'is for many tasks, and does not go with the id of one');
  if (id === undefined && !filters.some((key) => key in options))
    throw invalidField('id', 'is missing; for many tasks say which, as with --status, or --all');
}

export async function changeMany(
  fleet: Fleet,
  change: BulkChange,
  { isJson, options }: { readonly isJson: boolean; readonly options: object },
): Promise<void> {
  const { yes, dryRun, before: since, ...rest } = options as Options;
  const selection: TaskSelection = given(
    Object.fromEntries(filters.map((filter) => [filter, rest[filter]])) as TaskSelection,
  );
  const act = (how: BulkOptions): Promise<BulkResult> =>
    change === 'cancel' ? fleet.cancelMany(selection, how) : fleet.retryMany(selection, how);
  const found = await act({ dryRun: true, ...given({ before: since }) });
  if (dryRun === true) {
    printAnswer(isJson, found, () => `${tasksOf(found.count)}, as of entry ${found.before}`);
    return;
  }
  if (found.count > 0 && yes !== true && !(await isConfirmed(`${tasksOf(found.count)}: ${change}?`))) {
    remark('nothing was changed');
    return;
  }
  const done = found.count === 0 ? found : await act({ before: found.before });
  const past = change === 'cancel' ? 'cancelled, or told to stop' : 'tried again';
  printAnswer(isJson, done, () => `${tasksOf(done.count)} ${past}`);
}

function tasksOf(count: number): string {
  return `${count.toLocaleString('en')} ${count === 1 ? 'task' : 'tasks'}`;
}

async function isConfirmed(question: string): Promise<boolean> {
  if (!process.stdin.isTTY) throw invalidField('yes', 'must be given where nobody can be asked');
  const terminal = createInterface({ input: process.stdin, output: process.stderr });
  try {
    return /^y(es)?$/i.test((await terminal.question(`${question} [y/N] `)).trim());
  } finally {
    terminal.close();
  }
}
