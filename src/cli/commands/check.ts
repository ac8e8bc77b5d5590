/** `conclave check`: tries a module's handlers on the open tasks, before they are deployed. */
import { Console } from 'node:console';
import type { Command } from 'commander';
import type { CheckReport, HandlerCheckReport, ReplayGroup, ReplayVerdict } from '../../index.ts';
import { counted } from '../../lib/counted.ts';
import { exitCodes } from '../exit-codes.ts';
import { onFleet, type Connected } from '../fleet-connection.ts';
import { milliseconds, repeated } from '../input/values.ts';
import { factsOf, type Fact } from '../output/output.ts';
import { withProgress } from '../output/progress.ts';
import { colors, type Printable } from '../output/styled.ts';
import { printWarnings } from '../output/terminal.ts';

const CODE_RUNS = 'the check begins no step and writes nothing, but code outside steps does run';

const help = `
It replays the open workflows of the module's types under the strict rule, whatever their option, and loads the stored
states of its actors and machines. It begins no step and writes nothing, but code outside steps does run, once for each
task. It also applies migrate and the schemas to waiting payloads, unread messages and schedules.
It exits with 1 if a task diverges or would be refused.`;

export function addCheck(program: Command): void {
  program
    .command('check')
    .description("before a deployment, find the open tasks that a module's code could not continue")
    .argument('<module>', 'a JavaScript module that exports `tasks`, as for `agent --module`')
    .option(
      '--task-timeout <duration>',
      'how long one replay may take (default: 1m)',
      milliseconds('taskTimeout'),
    )
    .option('--ignore <id>', 'leave out this task, or schedule:NAME; may be repeated', repeated(String))
    .addHelpText('after', help)
    .action(onFleet(check));
}

async function check(
  { fleet, shared, print }: Connected,
  path: string,
  { taskTimeout, ignore }: { readonly taskTimeout?: number; readonly ignore?: readonly string[] },
): Promise<void> {
  const { handlersOfModule } = await import('../agent/handler-module.ts');
  // What the handlers print must not get into the answer.
  globalThis.console = new Console(process.stderr);
  const { tasks } = await handlersOfModule(path);
  printWarnings(shared.isJson, [CODE_RUNS]);
  const report = await withProgress({ total: 1, isQuiet: shared.isJson, of: 'tasks' }, ({ show }) =>
    fleet.check(tasks, { taskTimeoutMs: taskTimeout, ignore, onProgress: show }),
  );
  if (!report.ok) process.exitCode = exitCodes.failed;
  print(report, () => textOf(report));
}

/** For one task, and for several. */
const verbs: Readonly<Record<ReplayVerdict, readonly [string, string]>> = {
  follows: ['follows', 'follow'],
  adds: ['runs an added step first', 'run an added step first'],
  diverges: ['diverges', 'diverge'],
  refused: ['would be refused', 'would be refused'],
  undecided: ['is undecided', 'are undecided'],
};

const remedies: Readonly<Record<ReplayVerdict, readonly string[]>> = {
  follows: [],
  adds: ['the check cannot see past an added step, so such a task may still diverge after it'],
  diverges: [
    'to change a workflow, keep the old handler beside a new version, or guard the change with startVersion',
    'list only added and removed work in changed: a renamed step would run again',
  ],
  refused: [
    'for a refused task, correct the handler, add the version that it needs, or run conclave lower-version',
    'for a refused payload or message, widen the schema or convert the payload with migrate; --ignore ID excuses a task',
  ],
  undecided: [
    'for an undecided task, move its I/O into steps, or check again, perhaps with a longer --task-timeout',
  ],
};

function textOf(report: HandlerCheckReport): Printable {
  const { groups, instances, unhandled = [], warnings = [] } = report;
  const advice = new Set(groups.flatMap(({ verdict }) => remedies[verdict]));
  if (groups.some(({ verdict, isStrict }) => verdict === 'diverges' && !isStrict))
    advice.add("a type without replay: 'strict' may not stop where it diverges, and may run the new steps");
  if (instances.stuck > 0) advice.add('for an actor or a machine, raise its version and add migrate');
  return [
    ...groups.map(groupText),
    ...instances.states.map(instancesText),
    ...(unhandled.length === 0 ? [] : [...unhandled.map(unhandledText), '']),
    ...warnings.flatMap((text) => [colors.yellow(text), '']),
    ...(advice.size === 0 ? [] : [...advice, '']),
    ...summaryOf(report),
  ];
}

function groupText({ type, version, verdict, reason, count, examples }: ReplayGroup): Printable {
  const handler = version === null ? type : `${type}, version ${version}`;
  const title = `${handler}: ${counted(count, 'task')} ${verbs[verdict][count === 1 ? 0 : 1]}`;
  const isBad = verdict === 'diverges' || verdict === 'refused';
  const color = isBad ? colors.red : verdict === 'follows' && reason === null ? colors.green : colors.yellow;
  const why: Fact[] = reason === null ? [] : [['  why', reason]];
  return [color(title), factsOf([...why, ['  tasks', listOf(examples, count)]]), ''];
}

function instancesText({ type, states, count, examples }: CheckReport['states'][number]): Printable {
  const where = states.length === 0 ? '' : ` in ${states.join(', ')}`;
  const reasons = [...new Set(examples.map(({ reason }) => reason))];
  return [
    colors.red(`${type}: ${counted(count, 'instance')}${where} would be refused`),
    factsOf([
      ['  why', reasons],
      ['  tasks', listOf(examples, count)],
    ]),
    '',
  ];
}

function unhandledText({
  type,
  version,
  count,
}: NonNullable<HandlerCheckReport['unhandled']>[number]): Printable {
  const handler = version === null ? type : `${type}, version ${version}`;
  return colors.yellow(`${handler}: the module has no such handler for ${counted(count, 'open task')}`);
}

function listOf(examples: ReplayGroup['examples'], count: number): string {
  const shown = examples.slice(0, 3).map(({ id, name }) => (name === null ? id : `${id} (${name})`));
  return shown.join(', ') + (count > shown.length ? ` and ${count - shown.length} more` : '');
}

function summaryOf({ ok, counts, skipped, instances }: HandlerCheckReport): Printable[] {
  const workflows = Object.values(counts).reduce((sum, count) => sum + count);
  const lines = [`checked ${counted(workflows, 'workflow')} and ${counted(instances.checked, 'instance')}`];
  if (skipped.checkpoints > 0) lines.push(`skipped ${counted(skipped.checkpoints, 'task')} with checkpoints`);
  if (skipped.withoutSteps > 0)
    lines.push(`skipped ${counted(skipped.withoutSteps, 'task')} without a recorded step or wait`);
  const stopped = counts.diverges + counts.refused + instances.stuck;
  const open = counts.undecided === 0 ? '' : `, but ${counts.undecided} could not be decided`;
  return [
    ...lines,
    ok
      ? colors[open === '' ? 'green' : 'yellow'](`no task diverges or would be refused${open}`)
      : colors.red(
          `${counted(stopped, 'task')} ${verbs.diverges[stopped === 1 ? 0 : 1]} or would be refused`,
        ),
  ];
}
