/** Why a run is where it is: the failure that ended it, or what it waits for, followed down to the descendant that is the cause. */
import { callLabel } from '../../../domain/workflows/current-call.ts';
import { childLabel } from '../../../domain/workflows/workflow-outline.ts';
import type { Explanation, Task, Workflow } from '../../api/shapes.ts';
import { Icon, type Glyph } from '../../parts/icon.tsx';
import { Sentence } from '../../parts/sentence.tsx';
import { clock, count, duration, plural } from '../../parts/wording.ts';
import { useFetched } from '../../state/fetched.ts';
import { hrefOf } from '../../state/route.ts';
import { shownAt, time } from '../../state/shown.ts';
import { Chances } from '../tasks/chances.tsx';
import { Failure } from '../tasks/failure.tsx';
import { statusLineOf } from '../tasks/status-line.ts';
import { taskHref, titleOf, shortTitleOf } from '../tasks/task-link.ts';
import { Repairs } from './repairs.tsx';
import { isPlainRetryLeading } from './retrying.tsx';
import { rerunStep, RowActions } from './row-actions.tsx';
import type { RunRow } from './rows.ts';
import { originOf, type RunTree, repairableOf } from './run.ts';
import { failedStep } from '../../../domain/workflows/retry-consequences.ts';

export function Failed({ run, rows }: { readonly run: RunTree; readonly rows: readonly RunRow[] }) {
  const origin = originOf(run);
  const { task } = origin;
  const repaired = repairableOf(run);
  const step = failedStep(repaired.task);
  const named =
    repaired === origin ? {} : { retryText: `Retry ${shortTitleOf(repaired.task)} from ${step ?? ''}` };
  const row = rows.findLast(
    (each) =>
      each.run.task.task_id === repaired.task.task_id &&
      each.label === step &&
      each.state === 'failed' &&
      // The row of an earlier attempt offers no retry.
      !('attempt' in each.subject),
  );
  const isLeading =
    !isPlainRetryLeading(run.task, run.workflow) && run.task.retry_advice?.can_ask_again !== true;
  return (
    <Failure error={task.error} task={task} hasAdvice={repaired === origin}>
      {origin !== run && (
        <p>
          In its descendant{' '}
          <a class="accent" href={taskHref(task.task_id)}>
            {titleOf(task)}
          </a>
          {repaired !== origin &&
            `. ${repaired === run ? 'This run' : titleOf(repaired.task)} has gone on since, so retrying the descendant would not repair it.`}
        </p>
      )}
      <div class="restarts">
        {(row ?? rows[0]) !== undefined && (
          <RowActions row={row ?? (rows[0] as RunRow)} isLeading={isLeading} {...named} />
        )}
        <Repairs
          task={run.task}
          workflow={run.workflow}
          isLeading={isLeading && (row === undefined || rerunStep(row) === null)}
        />
      </div>
    </Failure>
  );
}

/** A task that waits for its name has no wake condition, and its status says so. */
export function Waiting({
  run: { task, workflow },
  why,
}: {
  readonly run: RunTree;
  readonly why: Explanation | null;
}) {
  if (workflow.wake === null) return null;
  const blockers = why?.blockers ?? [];
  const vote = why?.proposal ?? null;
  const named = blockers.length > 0 || vote !== null;
  const conditions = conditionsOf(task, workflow.wake, named, shownAt.value);
  return (
    <section class="region">
      <header>
        <h2>{time.value === 'past' ? 'Waited for' : 'Waits for'}</h2>
        {conditions.length + Number(named) > 1 && <span>whichever comes first</span>}
      </header>
      <ul class="wakes">
        {blockers.length > 0 && <Blockers of={blockers} />}
        {vote !== null && <Vote of={vote} />}
        {conditions.map(([glyph, text]) => (
          <li key={glyph}>
            <Icon of={glyph} /> {text}
          </li>
        ))}
        {conditions.length === 0 && !named && <li>Nothing: it can only be cancelled</li>}
      </ul>
    </section>
  );
}

function Vote({
  of: { id, people, awaited, deadline_at: at },
}: {
  readonly of: NonNullable<Explanation['proposal']>;
}) {
  const now = shownAt.value;
  return (
    <li>
      <Icon of="ballot" tone="accent" />{' '}
      <span>
        <a class="accent" href={hrefOf({ view: 'votes', id })}>
          A vote
        </a>{' '}
        by <b>{[...(people?.awaited ?? []), ...awaited].join(', ')}</b>
        {people !== null && ` (${people.approve} of ${people.approvals} approvals)`}, until {clock(at, now)},
        in {duration(at - now)}
      </span>
    </li>
  );
}

type Chain = NonNullable<Explanation['blockers']>;

function Blockers({ of }: { readonly of: Chain }) {
  const last = of.at(-1);
  const { data: why } = useFetched<Explanation>(
    last === undefined ? null : `tasks/${last.task_id}/explanation`,
  );
  if (last === undefined) return null;
  const vote = why?.proposal ?? null;
  return (
    <>
      <li>
        <Icon of="pending" />{' '}
        <span>
          {of.map(({ task_id: id, task_type: type, name, key, call }, index) => (
            <>
              {index > 0 && ' › '}
              <a class="accent" href={taskHref(id)}>
                {name === null && childLabel({ key, type }) === type
                  ? type
                  : `${type} ${name ?? childLabel({ key, type })}`}
                {call !== undefined && `, ${callLabel({ number: call.number, type: call.method })}`}
              </a>
              {call !== undefined && (
                <span class="dim">
                  {' '}
                  (begun {duration(Math.max(0, shownAt.value - call.since), true)} ago
                  {call.waiting > 0 && `, ${plural(call.waiting, 'call')} behind it`})
                </span>
              )}
            </>
          ))}
          {vote === null ? (
            <>
              {' · '}
              <Sentence
                text={why === null ? last.status.replace('_', ' ') : statusLineOf(why, shownAt.value)}
              />
              {why?.failing !== undefined &&
                why.status !== 'scheduled' &&
                `; ${why.failing.step === null ? 'it' : `step ${why.failing.step}`} keeps failing: ${why.failing.error}`}
            </>
          ) : (
            ', which waits for:'
          )}
        </span>
      </li>
      {vote !== null && <Vote of={vote} />}
    </>
  );
}

/** The agents' obstacles for the descendant that holds the run up, if it has no agent. */
export function BlockerChances({ of }: { readonly of: Chain | undefined }) {
  const last = of?.at(-1);
  const path = last?.status === 'pending' ? `tasks/${last.task_id}` : null;
  const { data: task } = useFetched<Task>(path, { previews: true });
  const { data: why } = useFetched<Explanation>(path && `${path}/explanation`);
  return (
    task !== null && why !== null && <Chances task={task} why={why} isPending={why.limits === undefined} />
  );
}

/** `isNamed`: the child or vote that it waits for is shown already. */
function conditionsOf(
  { waiting }: Task,
  { at, messages = 'any', children = 'any' }: NonNullable<Workflow['wake']>,
  isNamed: boolean,
  now: number,
): (readonly [Glyph, string])[] {
  const open = children === 'none' || isNamed ? 0 : (waiting?.open_children ?? 0);
  const conditions: (readonly [Glyph, string])[] = [];
  if (open === 1) conditions.push(['pending', 'The end of its open child, vote or request']);
  if (open > 1)
    conditions.push([
      'pending',
      `The end of ${children === 'all' ? 'all' : 'one of'} ${count(open)} open children`,
    ]);
  if (messages === 'any')
    conditions.push(['message', waiting?.kind === 'machine' ? 'An event' : 'Any message']);
  else if (messages.length > 0) conditions.push(['message', `A message of type ${messages.join(' or ')}`]);
  if (at !== undefined)
    conditions.push(['scheduled', `${clock(at, now)}, ${at > now ? `in ${duration(at - now)}` : 'overdue'}`]);
  return conditions;
}
