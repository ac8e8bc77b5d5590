/** `conclave submit`: submits one task, many identical ones, or one for each line of a file. */
import { counted } from '../../lib/counted.ts';
import { duration } from '../../lib/duration.ts';
import { Option, type Command } from 'commander';
import { errorText } from '../../domain/base/error-text.ts';
import { invalidField } from '../../domain/base/errors.ts';
import type { Fleet, OutcomeView, TaskHandle, TaskInput } from '../../index.ts';
import { exitCodes } from '../exit-codes.ts';
import { withFleet, type Connected } from '../fleet-connection.ts';
import { countsOf, tableOf } from '../output/output.ts';
import { jsonBlock, type Printable } from '../output/styled.ts';
import { printItem, remark } from '../output/terminal.ts';
import { withFleetOption } from '../../lib/suggestions.ts';
import { addPeopleOptions } from '../input/people-options.ts';
import { printOutput } from '../output/task-output.ts';
import { withProgress } from '../output/progress.ts';
import { jsonOption } from '../input/json-input.ts';
import { integer, name } from '../input/values.ts';
import { addTaskFlags } from '../input/task-flags.ts';
import { taskOf, type TaskFlagValues } from '../input/task-input.ts';
import { Interrupt } from '../interrupt.ts';
import { BATCH_BYTES, BATCH_TASKS, submitLines } from './submit-lines.ts';

interface Options extends TaskFlagValues {
  readonly jsonl?: string;
  readonly key?: string;
  readonly name?: string;
  readonly replaces?: boolean;
  readonly count: number;
  readonly toEach?: boolean;
  readonly wait?: boolean;
  readonly follow?: boolean;
}

const PROGRESS_MS = 2_000;
/** While waiting for one task, ask at this interval why it has not started. */
const EXPLAIN_MS = 2_000;
const waiting: ReadonlySet<string> = new Set(['awaiting_approval', 'pending']);

const help = `
An option that is left out comes from the type's defaults (see conclave types), or else is the default shown here.

--jsonl stores the tasks in order and prints their ids. If it stops, the error says which lines were stored.
With --key K, line N gets the key K:N, so running the same command again skips the stored lines.

To set the request timeout, put --timeout before the command: conclave --timeout 5s submit …`;

export function addSubmit(program: Command): void {
  const command = program
    .command('submit')
    .description('submit a task; returns once it is stored')
    .argument('<type>', 'task type, which selects the handler', name('type', 'type'))
    .option('--payload <json>', 'JSON, @file, or - for standard input', jsonOption('payload'))
    .addOption(
      new Option(
        '--jsonl <file>',
        'one task per line of this JSON Lines file of payloads; - for standard input',
      ).conflicts(['payload', 'count']),
    );
  addTaskFlags(command).option('--approval', 'require approval by a vote of the fleet');
  addPeopleOptions(command)
    .option('--count <n>', 'submit this many copies', integer('count', { min: 1, max: 1_000_000 }), 1)
    .addOption(
      new Option(
        '--to-each',
        'submit it once for each agent that is alive and can run it (default --expires: 10m)',
      ).conflicts(['agent', 'count', 'jsonl']),
    )
    .option('--wait', 'wait for the result, and print it; exit code 1 unless all complete')
    .addOption(
      new Option('--follow', 'like --wait, and print the output and log as they are written').conflicts([
        'count',
        'jsonl',
        'toEach',
      ]),
    )
    .addHelpText('after', help)
    .action(submit);
}

async function submit(type: string, options: Options, command: Command): Promise<void> {
  const { count, wait = false, toEach = false } = options;
  if (options.key !== undefined && count > 1)
    throw invalidField('key', 'identifies one task and cannot be combined with --count');
  const { jsonl } = options;
  if (options.name !== undefined && options.replaces !== true && (jsonl !== undefined || count > 1))
    throw invalidField(
      'name',
      `identifies one task and cannot be combined with ${count > 1 ? '--count' : '--jsonl'}`,
    );
  if (jsonl !== undefined) {
    await withFleet(command, (connected) =>
      submitFile(connected, taskOf(type, options), { path: jsonl, wait }),
    );
    return;
  }
  await withFleet(command, async ({ fleet, shared, print }) => {
    const start = performance.now();
    const task = taskOf(type, options);
    if (options.follow === true) {
      await follow(await fleet.submit(task), { fleet, shared });
      return;
    }
    const handles = await (toEach ? fleet.submitToEach(task) : submitAll(fleet, task, count));
    if (handles.length === 0) remark('no agent is alive and able to run the task, so none was submitted');
    const isOne = count === 1 && !toEach;
    const ids = handles.map(({ id }) => id);
    const [first = ''] = ids;
    if (!wait) {
      const document = isOne ? { id: first } : { ids };
      print(document, () => ids);
      return;
    }
    if (isOne && !shared.isJson) remark(`task ${first} submitted`);
    const isAlone = isOne && !shared.isJson;
    const silence = isAlone ? explainWaiting(fleet, first, shared.fleet) : null;
    const outcomes = await outcomesOf(handles, shared.isJson || isOne).finally(() =>
      clearInterval(silence ?? undefined),
    );
    if (outcomes.some(({ status }) => status !== 'completed')) process.exitCode = exitCodes.failed;
    const document = isOne ? outcomes[0] : { outcomes };
    print(document, () => summaryOf(outcomes, performance.now() - start));
  });
}

/** With --json, prints one line for each piece, and then one for the outcome. */
async function follow(
  task: TaskHandle,
  { fleet, shared }: Pick<Connected, 'fleet' | 'shared'>,
): Promise<void> {
  const { isJson } = shared;
  if (!isJson) remark(`task ${task.id} submitted`);
  const explaining = isJson ? undefined : explainWaiting(fleet, task.id, shared.fleet);
  const [outcome] = await Promise.all([task.outcome(), printOutput(task.output(), isJson)]).finally(() =>
    clearInterval(explaining),
  );
  if (outcome.status !== 'completed') process.exitCode = exitCodes.failed;
  printItem(isJson, outcome, () => summaryOf([outcome], 0));
}

async function submitFile(
  { fleet, shared: { isJson }, print }: Connected,
  task: TaskInput,
  { path, wait }: { readonly path: string; readonly wait: boolean },
): Promise<void> {
  const start = performance.now();
  const interrupt = new Interrupt();
  const pending: Promise<OutcomeView>[] = [];
  let [count, reportedAt] = [0, start];
  await submitLines({
    fleet,
    path,
    task,
    interrupted: interrupt.happened,
    onStored: (batch, { stored, total }) => {
      count = stored;
      for (const { line, handle } of batch) {
        if (!wait) printItem(isJson, { line, id: handle.id }, () => handle.id);
        // Wait from now on: the first results could be dropped before the last line is stored. Errors surface below.
        else pending[pending.push(handle.outcome()) - 1]?.catch(() => undefined);
      }
      if (isJson || performance.now() - reportedAt < PROGRESS_MS) return;
      reportedAt = performance.now();
      remark(`stored ${stored}${total === null ? '' : ` of ${total}`} tasks so far`);
    },
  });
  if (!isJson) remark(`stored ${counted(count, 'task')}`);
  if (!wait) return;
  const outcomes = await withProgress({ total: count, isQuiet: isJson }, (progress) =>
    interrupt.or(Promise.all(pending.map((outcome) => outcome.then(progress.count)))),
  );
  if (outcomes?.every(({ status }) => status === 'completed') !== true) process.exitCode = exitCodes.failed;
  if (outcomes !== undefined) print({ outcomes }, () => summaryOf(outcomes, performance.now() - start));
}

/** Prints why the task is waiting, once for each waiting status, since it may wait indefinitely. */
function explainWaiting(fleet: Fleet, id: string, fleetName: string): NodeJS.Timeout {
  let shown: string | null = null;
  const explain = async (): Promise<void> => {
    const { status, text } = await fleet.explain(id);
    if (!waiting.has(status) || status === shown) return;
    shown = status;
    remark(`the task ${withFleetOption(text, fleetName)}`);
  };
  // Ignore errors: the wait for the outcome reports them.
  return setInterval(() => void explain().catch(() => undefined), EXPLAIN_MS);
}

async function submitAll(fleet: Fleet, task: TaskInput, count: number): Promise<TaskHandle[]> {
  const bytes = Buffer.byteLength(JSON.stringify(task));
  const perBatch = Math.max(1, Math.min(BATCH_TASKS, Math.floor(BATCH_BYTES / bytes)));
  const handles: TaskHandle[] = [];
  while (handles.length < count) {
    const size = Math.min(perBatch, count - handles.length);
    handles.push(...(await fleet.submitMany(Array.from({ length: size }, () => task))));
  }
  return handles;
}

function outcomesOf(handles: readonly TaskHandle[], isQuiet: boolean): Promise<OutcomeView[]> {
  return withProgress({ total: handles.length, isQuiet }, ({ count }) =>
    Promise.all(handles.map((handle) => handle.outcome().then(count))),
  );
}

function summaryOf(outcomes: readonly OutcomeView[], tookMs: number): Printable {
  const [only] = outcomes;
  if (outcomes.length === 1 && only !== undefined) {
    if (only.status === 'completed') return jsonBlock(only.result ?? null);
    return `${only.status}: ${errorText(only.error)}`;
  }
  const byAgent = new Map<string, Record<string, number>>();
  for (const { agent, status } of outcomes) {
    const counts = byAgent.getOrInsertComputed(agent ?? '', () => ({}));
    counts[status] = (counts[status] ?? 0) + 1;
  }
  const rows = [...byAgent]
    .sort(([a], [b]) => a.localeCompare(b))
    .map(([agent, counts]) => [agent, countsOf(counts)]);
  const failed = outcomes.find(({ status }) => status !== 'completed');
  const why = failed === undefined ? [] : [`task ${failed.id} ${failed.status}: ${errorText(failed.error)}`];
  return [tableOf(['agent', 'tasks'], rows), `${outcomes.length} tasks in ${duration(tookMs)}`, ...why];
}
