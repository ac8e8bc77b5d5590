/** `conclave task` shows one task, with its attempts and its workflow. */
import { isUnreached, operationText } from '../../domain/divergence/divergence-text.ts';
import { withFleetOption } from '../../lib/suggestions.ts';
import { taskVersionText } from '../../domain/versions/version-text.ts';
import { runningStepsText } from '../../domain/workflows/running-steps-text.ts';
import { duration, fullDuration } from '../../lib/duration.ts';
import type { Command } from 'commander';
import type { ErrorCause } from '../../domain/base/events.ts';
import { errorText } from '../../domain/base/error-text.ts';
import type { TaskView, Workflow } from '../../index.ts';
import { onFleet, type Connected } from '../fleet-connection.ts';
import { ago, brief, factsOf, percent, tableOf, type Cell, type Fact } from '../output/output.ts';
import { clipped, colors, paragraphs, type Printable } from '../output/styled.ts';
import { optionFacts } from '../../domain/tasks/option-fields.ts';
import { OUTLINE_PREVIEW_LENGTH } from '../../domain/workflows/workflow-outline.ts';
import { ConclaveError } from '../../domain/base/errors.ts';
import { onTask, taskArgument } from '../input/task-argument.ts';
import { recordKinds } from '../../domain/workflows/step-kinds.ts';
import type { PreviewView } from '../../wire/views/views.ts';
import { carriedText } from '../../domain/base/carried.ts';
import { submitterText } from '../../domain/base/submitter.ts';

/** Descendants whose own children are looked up, nearest first. Each costs a request. */
const LOOKUPS_MAX = 50;

export const isDiverged = ({ diverged }: TaskView): boolean => diverged !== undefined;

export function addTask(program: Command): void {
  program
    .command('task')
    .description('show a task with its attempts, steps, children and unread messages')
    .addArgument(taskArgument())
    .action(onFleet(onTask(show)));
}

/** Null if its loss has been accepted. The task can still be shown, and its error tells of the loss. */
async function workflowUnlessLost(
  fleet: Connected['fleet'],
  id: string,
  isWhole: boolean,
): Promise<Workflow | null> {
  try {
    return await fleet.workflow(id, isWhole ? {} : { preview: OUTLINE_PREVIEW_LENGTH });
  } catch (error) {
    if (error instanceof ConclaveError && error.code === 'LEDGER_BROKEN') return null;
    throw error;
  }
}

async function show({ fleet, shared, print }: Connected, id: string): Promise<void> {
  const task = await fleet.task(id, { previews: !shared.isJson });
  const workflow = task.waiting === undefined ? null : await workflowUnlessLost(fleet, id, shared.isJson);
  if (workflow === null) {
    print(task, () => taskText(task));
    return;
  }
  const { blockerFacts, instanceFacts, workflowText } = await import('../output/workflow-text.ts');
  const descendants = shared.isJson ? new Map<string, Workflow>() : await descendantsOf(fleet, workflow);
  const isActor = task.waiting?.actor !== undefined;
  const isHeld = task.status === 'suspended' || (isActor && task.endedAt === null);
  const why = isHeld && !isDiverged(task) && !shared.isJson ? await fleet.explain(id) : null;
  const ending =
    task.status === 'cancelled' && !shared.isJson ? (await fleet.explain(id)).clauses : undefined;
  const isInstance = !shared.isJson && workflow.saved.some(({ kind }) => kind === recordKinds.machine);
  const state = isInstance
    ? (await fleet.workflow(task.id, { value: recordKinds.machine })).saved[0]?.value
    : null;
  const { remindersOf, remindersText } = await import('../output/reminder-text.ts');
  const reminders = await remindersOf(fleet, task);
  print({ ...task, workflow: { ...workflow, ...(reminders && { reminders }) } }, () => {
    const now = Date.now();
    // The status, the note and the unread messages have lines of their own.
    const { wakes, why: text = why?.text, call, vote } = why?.clauses ?? {};
    const facts: Fact[] = text === undefined ? [] : [wakes === undefined ? ['why', text] : ['wakes', wakes]];
    if (call !== undefined) facts.push(['in call', call]);
    if (ending?.warning !== undefined) facts.push(['warning', clipped(ending.warning, 300)]);
    const undoing = task.waiting?.undoing;
    if (undoing !== undefined) facts.push(['undos', undoing === 'done' ? 'have all run' : 'have begun']);
    if (vote !== undefined) facts.push(['vote', vote]);
    facts.push(...blockerFacts(why?.blockers ?? []), ...instanceFacts(state, task, now));
    return taskText(task, now, {
      facts,
      blocks: [
        ...remediesOf(task, shared.fleet),
        ...workflowText(task, { workflow, descendants }, now),
        ...remindersText(reminders, now),
      ],
    });
  });
}

async function descendantsOf(fleet: Connected['fleet'], root: Workflow): Promise<Map<string, Workflow>> {
  const { shownChildren } = await import('../output/workflow-text.ts');
  const found = new Map<string, Workflow>();
  // A child that has ended may have been dropped.
  const lookUp = (id: string): Promise<Workflow | null> =>
    fleet.workflow(id, { preview: OUTLINE_PREVIEW_LENGTH }).catch((error: unknown) => {
      if (error instanceof ConclaveError && error.code === 'NOT_FOUND') return null;
      throw error;
    });
  for (let level = [root], left = LOOKUPS_MAX; level.length > 0;) {
    const children = level.flatMap(shownChildren).slice(0, left);
    left -= children.length;
    level = (await Promise.all(children.map(({ id }) => lookUp(id)))).filter((each) => each !== null);
    for (const each of level) found.set(each.id, each);
  }
  return found;
}

interface Extras {
  readonly facts?: readonly Fact[];
  readonly blocks?: readonly Printable[];
}

/** Ages are shown relative to `now`. */
export function taskText(
  task: TaskView,
  now = Date.now(),
  { facts = [], blocks = [] }: Extras = {},
): Printable {
  const about = factsOf(factsAbout(task, now, facts));
  return paragraphs([about, ...blocks, ...attemptsOf(task), ...thrownIn(task), ...logIn(task)]);
}

/** The error as Node prints it, followed by its causes. The lines are indented so that a stack cannot imitate a fact. */
export function thrownIn({ error }: TaskView): Printable[] {
  if (error?.name === undefined && error?.stack === undefined && error?.causes === undefined) return [];
  const { stack, causes = [] } = error;
  const lines = [
    describeError(error),
    ...(stack?.split('\n') ?? []),
    ...causes.map((cause) => `caused by ${describeError(cause)}`),
  ];
  return [[colors.bold('thrown'), ...lines.map((line) => `  ${line}`)]];
}

/** The latest stored log. `--json` has those of earlier attempts. */
function logIn({ attempts }: TaskView): Printable[] {
  const { attempt, log } = attempts.findLast((each) => each.log !== undefined) ?? {};
  if (log === undefined) return [];
  return [
    [
      colors.bold(`end of the log of attempt ${String(attempt)}`),
      ...log.split('\n').map((line) => `  ${line}`),
    ],
  ];
}

/** `TypeError [ERR_INVALID_URL]: Invalid URL` */
export function describeError({ name = 'error', code, message }: ErrorCause): string {
  return `${name}${code === undefined ? '' : ` [${code}]`}: ${clipped(message, 200)}`;
}

function factsAbout(task: TaskView, now: number, standing: readonly Fact[]): Fact[] {
  return [
    ['task', task.id],
    ['type', task.type],
    ['version', taskVersionText(task.version, task.startVersion, task.ranVersion)],
    ['status', statusText(task)],
    ...divergedFacts(task, now),
    ...waitingFacts(task, now),
    ...standing,
    ['priority', task.priority],
    ['target', task.target],
    ['requires', task.requiredCapabilities.join(', ')],
    ['submitted', ago(task.submittedAt, now)],
    ...(task.submitter === undefined ? [] : [['submitter', submitterText(task.submitter)] as const]),
    ['ended', task.endedAt === null ? null : ago(task.endedAt, now)],
    ['run timeout', task.runTimeoutMs === null ? null : fullDuration(task.runTimeoutMs)],
    ['max retries', task.daemon === undefined ? task.maxRetries : 'unlimited'],
    ...optionFacts(task, 'command').map(([label, value]) => [label.toLowerCase(), value] as const),
    ...(task.inheritedTags === undefined ? [] : [['inherited tags', task.inheritedTags.join(', ')] as const]),
    ...(task.carried === undefined ? [] : [['carried', carriedText(task.carried)] as const]),
    ['progress', progressText(task.progress)],
    ['proposal', task.proposal],
    [
      'payload',
      task.payloadPreview === undefined ? brief(task.payload, 200) : previewText(task.payloadPreview, 200),
    ],
    [
      'result',
      task.resultPreview === undefined ? brief(task.result, 200) : previewText(task.resultPreview, 200),
    ],
    ['error', task.error === undefined ? null : errorText(task.error)],
    ...repairFacts(task),
  ];
}

function repairFacts({ status, attempts, retryAdvice, failureHook: hook, incomplete }: TaskView): Fact[] {
  const { step, message } = (status === 'failed' ? attempts.at(-1)?.blame : undefined) ?? {};
  const facts = [
    ['failed step', step],
    ['failed message', message],
    ['failure hook', hook && (hook.id === null ? 'due' : `${hook.status} (task ${hook.id})`)],
    ['retry', retryAdvice?.text],
    ['incomplete', incomplete],
  ] as const;
  return facts.filter(([, value]) => value !== undefined);
}

function divergedFacts({ diverged }: TaskView, now: number): Fact[] {
  if (diverged === undefined) return [];
  const { since, agent, expected, instead, message, offerAt } = diverged;
  const place: Fact[] =
    expected === null || !isUnreached(diverged)
      ? []
      : [
          ['not reached', operationText(expected)],
          [
            'began instead',
            instead === null ? 'nothing: the handler ended or stalled' : operationText(instead),
          ],
        ];
  return [
    ['diverged', `${ago(since, now)}; last declined by ${agent}`],
    ...place,
    ['reason', clipped(message, 400)],
    [
      'next offer',
      `when an agent joins, or ${offerAt > now ? `in ${duration(offerAt - now)}` : 'has a free slot'}`,
    ],
  ];
}

function waitingFacts(task: TaskView, now: number): Fact[] {
  const { parent, messageFor, predecessor, successor, cleanup, waiting, endedAt, runningSteps } = task;
  // An instance's note repeats its states.
  const note = endedAt === null && !isDiverged(task) && waiting?.states.length === 0 ? waiting.note : null;
  const facts = [
    ['cleaning up', cleanup === undefined ? null : cleanupText(cleanup, now, isDiverged(task))],
    ['continued by', successor],
    ['continues', predecessor],
    [runningSteps?.total === 1 ? 'in step' : 'in steps', runningSteps && runningStepsText(runningSteps)],
    ['parent', parent],
    ['message for', messageFor && `${messageFor}, ${messageText(task)}`],
    ['states', waiting?.states.join(', ')],
    ['note', note],
  ] as const;
  return facts.filter(([, value]) => (value ?? '') !== '');
}

function messageText({ status, retryAdvice }: TaskView): string {
  if (status === 'completed') return 'to which a retry has delivered it';
  const isDeliverable = status === 'failed' && retryAdvice?.allows !== 'none';
  return `whose schema refused it${isDeliverable ? '; once the schema is corrected, a retry delivers it' : ''}`;
}

function cleanupText(
  { since, until, isExpiry }: NonNullable<TaskView['cleanup']>,
  now: number,
  waitsForCode: boolean,
): string {
  const end = waitsForCode
    ? 'begins once some code follows the task'
    : `ends within ${duration(Math.max(0, until - now))}`;
  return `${isExpiry ? 'expired' : 'cancelled'} ${ago(since, now)}; ${end}`;
}

function progressText(progress: TaskView['progress']): Cell {
  if (progress === null) return null;
  const { share, note, agoMs } = progress;
  return [percent(share), note, `${duration(agoMs)} ago`].filter((part) => part !== null).join(', ');
}

/** Leaves out the attempts that ended in a wait. `--json` has them. */
function attemptsOf(task: TaskView): Printable[] {
  const attempts = task.attempts.filter(({ end }) => end !== 'suspended');
  if (attempts.length === 0) return [];
  const rows = attempts.map(
    ({ attempt, agent, fencingToken, attemptToken, assignedAt, startedAt, endedAt, end, error, blame }) => [
      attempt,
      agent,
      fencingToken,
      attemptToken,
      end ?? (startedAt === null ? 'assigned' : 'running'),
      endedAt === null ? '' : duration(endedAt - (startedAt ?? assignedAt)),
      error === null ? null : `${blame?.step === undefined ? '' : `step ${blame.step}: `}${errorText(error)}`,
    ],
  );
  return [tableOf(['attempt', 'agent', 'fencing token', 'attempt token', 'end', 'took', 'error'], rows)];
}

export function previewText({ text: start, bytes, hash }: PreviewView, length: number): string {
  return clipped(hash === undefined ? start : `${bytes} bytes: ${start}`, length);
}

export function statusText(task: TaskView): string {
  return isDiverged(task) ? `${task.status} (diverged)` : task.status;
}

export function remediesOf({ id, diverged }: TaskView, fleet: string): Printable[] {
  if (diverged === undefined) return [];
  const lines = diverged.remedies.map((each) => `  - ${withFleetOption(each, fleet)}`);
  return [[colors.bold(`to let diverged task ${id} continue, do one of these`), ...lines]];
}
