/** Retries one task. It asks first if that repeats completed work, if the leader warns, or if the task or an ancestor has gone on since. */
import type { RetryPlan } from '../../../domain/tasks/decide-retry.ts';
import {
  ranSinceFailure,
  repeatedSteps,
  type RetriedRun,
} from '../../../domain/workflows/retry-consequences.ts';
import { shellQuoted } from '../../../lib/suggestions.ts';
import { preview, read } from '../../api/request.ts';
import type { Task, Workflow } from '../../api/shapes.ts';
import { ask, type Question } from '../../parts/question.tsx';
import { Sentence } from '../../parts/sentence.tsx';
import { capitalised } from '../../parts/wording.ts';
import { shortTitleOf } from '../tasks/task-link.ts';
import { readPages } from './run-loader.ts';
import { sourcesOf } from './run.ts';
import { namesAndRest } from '../../../lib/name-list.ts';
import type { Writer } from '../../parts/acting.ts';

export interface Retry {
  readonly request: {
    readonly from?: string;
    readonly fresh?: true;
    readonly skip?: true;
    readonly call?: number;
    readonly ask_again?: true;
    readonly now?: true;
  };
  /** Such as `Retry from ship`. */
  readonly name: string;
  /** The button that confirms it. Default `Retry`. */
  readonly yes?: string;
  /** What it discards. If that is given, it always asks. */
  readonly detail?: string | undefined;
}

export const askingAgain: Retry = {
  request: { ask_again: true },
  name: 'Ask again',
  yes: 'Open a new vote',
  detail:
    'A vote expired without a rejection. The same question is asked again, with as much time, and earlier ballots do not count. Nothing runs unless it is approved.',
};

type Point = NonNullable<Question['points']>[number];

/** The plain retry of a failed task repeats the least, so its button leads unless it is refused or would meet the same failure or rejection. */
export function isPlainRetryLeading(task: Task, workflow?: Workflow): boolean {
  const { status, retry_advice: advice, attempts, error } = task;
  const blame = attempts.at(-1)?.blame;
  if (
    status !== 'failed' ||
    (advice?.allows ?? 'any') !== 'any' ||
    advice?.can_ask_again === true ||
    blame?.is_stored === true
  )
    return false;
  const isRequest = workflow?.saved.some(({ name, kind }) => name === blame?.step && kind === 'request');
  // After these errors the request may take effect, or have done so: a schema can refuse a reply.
  return (
    isRequest !== true || error?.name === 'Unanswered' || ['TIMEOUT', 'INVALID'].includes(error?.code ?? '')
  );
}

export async function retryTask(
  change: Writer,
  task: Task,
  { request, name, detail, yes = 'Retry' }: Retry,
): Promise<void> {
  const id = task.task_id;
  const { points, isHooked } = await consequencesOf(task, request);
  const confirmed = { ...request, ...(isHooked && { despite_hook: true }) };
  const act = (send: Writer) => send('POST', `tasks/${id}/retry`, confirmed);
  if (points.length === 0 && detail === undefined && !isHooked) {
    await act(change);
    return;
  }
  const flags = Object.entries(confirmed).map(([flag, value]) =>
    value === true ? ` --${flag.replace('_', '-')}` : ` --${flag} ${shellQuoted(String(value))}`,
  );
  ask({
    title: `${name}?`,
    detail,
    points,
    yes,
    no: 'Leave it',
    isGrave: request.ask_again === undefined || points.length > 0,
    command: `conclave retry ${id}${flags.join('')}`,
    act,
  });
}

/** What cannot be found out is said so. That is a reason to ask, and none to prevent a repair. */
async function consequencesOf(
  task: Task,
  request: Retry['request'],
): Promise<{ points: Point[]; isHooked: boolean }> {
  const [plan, since] = await Promise.all([
    planOf(task, request).catch(() => null),
    ranSince(task).catch(() => null),
  ]);
  // The advice is about a plain retry. The plan of one that asks again has the warnings that remain.
  const advice =
    task.retry_advice?.allows === 'any' && request.ask_again === undefined ? task.retry_advice.text : null;
  const points: Point[] = [];
  if (since !== null && since !== '')
    points.push({
      glyph: 'attention',
      tone: 'warn',
      text: `Since the failure, ${since}.`,
      more: 'A retry does not undo that.',
    });
  const { repeats = '', warnings = [], drops } = plan ?? {};
  for (const text of warnings.filter((each) => advice?.includes(each) !== true))
    points.push({ glyph: 'attention', tone: 'warn', text: `${capitalised(text)}.` });
  if (drops !== undefined && drops.total > 0)
    points.push({
      glyph: 'attention',
      tone: 'warn',
      text: `These steps have run or begun: ${namesAndRest(drops.steps, drops.total)}`,
      more: 'Their effects stay, unless they have an undo.',
    });
  if (repeats !== '') points.push({ glyph: 'again', text: `Can run again: ${repeats}` });
  if (advice !== null) points.push({ glyph: 'cancelled', text: <Sentence text={capitalised(advice)} /> });
  if (plan === null || since === null)
    points.push({
      glyph: 'none',
      tone: 'warn',
      text: 'What this repeats, or what has run since, could not be read.',
    });
  return { points, isHooked: plan?.hooked === true };
}

async function planOf(
  task: Task,
  request: Retry['request'],
): Promise<{ repeats: string } & Pick<RetryPlan, 'warnings' | 'drops' | 'hooked'>> {
  const { plan } = await preview<{ readonly plan: RetryPlan }>(`tasks/${task.task_id}/retry`, request);
  return { ...plan, repeats: repeatedSteps(task, plan) };
}

async function ranSince(task: Task): Promise<string> {
  return ranSinceFailure(await withSteps(task), async (id) =>
    withSteps(await read<Task>(`tasks/${id}`, { previews: true })),
  );
}

async function withSteps(task: Task): Promise<RetriedRun> {
  const saved = task.waiting === undefined ? [] : (await readPages(task.task_id)).saved;
  return { ...sourcesOf(task, saved), title: shortTitleOf(task), parent: task.parent };
}
