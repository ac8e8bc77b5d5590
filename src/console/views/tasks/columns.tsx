/** The columns of the task list. Cells that depend on the time or the fleet's state update through signals. */
import { computed, signal, type ReadonlySignal } from '@preact/signals';
import { useMemo } from 'preact/hooks';
import type { Limit, Task } from '../../api/shapes.ts';
import { Icon } from '../../parts/icon.tsx';
import { widthOfText, type Column } from '../../parts/long-list.tsx';
import { clock, duration } from '../../parts/wording.ts';
import { go, route } from '../../state/route.ts';
import { overview, shownAt, time } from '../../state/shown.ts';
import { isActor } from '../actor/calls.ts';
import { isArchive, orderOf } from './filter.ts';
import { isStuck, markOf, reasonOf, STAY_HINT } from './standing.ts';
import { versionCell } from '../../../domain/versions/version-text.ts';

interface Props {
  readonly task: Task;
}

/** The fleet's limits, which the view fetches for all rows. */
export const knownLimits = signal<readonly Limit[]>([]);

/** The overview changes up to four times a second. A computed signal updates only the texts that change. */
function useText(textOf: () => string, about: unknown): ReadonlySignal<string> {
  return useMemo(() => computed(textOf), [about]);
}

/** Which of the optional columns a list has. */
interface Shape {
  readonly hasRuns: boolean;
  readonly hasStates: boolean;
  readonly hasSteps: boolean;
  readonly hasVersions: boolean;
  readonly hasGroups: boolean;
  readonly hasPriorities: boolean;
  readonly hasRunTimes: boolean;
  /** No panel is beside it. */
  readonly isWide: boolean;
  readonly isSortedByStay: boolean;
  /** The columns of the indexed fields of the list's one type. */
  readonly fields: readonly Column<Task>[];
  /** In characters. */
  readonly longestName: number;
  readonly longestState: number;
}

/** A column appears with the first row that has something to show in it, and stays. */
export function useColumns(
  rows: readonly Task[],
  { key, isWide, fields }: Pick<Shape, 'isWide' | 'fields'> & { readonly key: string },
): readonly Column<Task>[] {
  const seen = useMemo(
    () => ({
      hasRuns: false,
      hasStates: false,
      hasSteps: false,
      hasVersions: false,
      hasGroups: false,
      hasPriorities: false,
      hasRunTimes: false,
      longestName: 0,
      longestState: 0,
    }),
    [key],
  );
  seen.hasRuns ||= rows.some(({ entered_at: at }) => at !== undefined);
  seen.hasStates ||= rows.some(({ waiting }) => (waiting?.states.length ?? 0) > 0);
  seen.hasSteps ||= rows.some(({ at_steps: steps }) => steps !== undefined);
  seen.hasVersions ||= rows.some(({ version }) => version !== undefined);
  seen.hasGroups ||= rows.some(({ group }) => group !== undefined);
  seen.hasPriorities ||= rows.some(({ priority }) => priority !== rows[0]?.priority);
  seen.hasRunTimes ||= rows.some(({ run_ms: ms }) => ms !== undefined);
  for (const { name, target } of rows)
    seen.longestName = Math.max(seen.longestName, (name ?? target ?? '').length);
  for (const { waiting, at_steps: steps } of rows)
    seen.longestState = Math.max(seen.longestState, (steps ?? waiting?.states ?? []).join(', ').length);
  const shape = { ...seen, isWide, fields, isSortedByStay: route.value.filter['sort'] === 'entered' };
  return useMemo(() => columnsOf(shape), Object.values(shape));
}

function columnsOf(shape: Shape): readonly Column<Task>[] {
  const { hasRuns, hasStates, hasSteps, hasVersions, hasGroups, hasPriorities, hasRunTimes, isWide } = shape;
  // Beside a panel, the reason needs the space of the steps and of one of the two times.
  const hasStay = hasRuns && (isWide || shape.isSortedByStay);
  // The fields take the space of the type, which is the same in each row, and of the lesser columns.
  const fields = isWide ? shape.fields : [];
  const hasSpace = isWide && fields.length === 0;
  const all: readonly (Column<Task> | false)[] = [
    { area: 'status', head: 'Status', width: 152, cell: (task) => <Standing task={task} /> },
    fields.length === 0 && {
      area: 'type',
      head: 'Type',
      width: 120,
      cell: (task) => <TypeName task={task} />,
    },
    {
      area: 'name',
      head: hasRuns ? <SortHead name="Name" sort="name" /> : 'Target',
      width: 152,
      ...(isWide && { wanted: widthOfText(shape.longestName) }),
      cell: ({ name, target }) => <Titled text={name ?? target} />,
    },
    (hasStates || (hasSteps && isWide)) && {
      area: 'state',
      head: hasStates ? <SortHead name={hasSteps ? 'State or step' : 'State'} sort="state" /> : 'Step',
      width: !isWide
        ? 120
        : !hasStates
          ? 144
          : Math.min(
              !hasSpace ? 168 : hasVersions ? 200 : 280,
              Math.max(120, widthOfText(shape.longestState)),
            ),
      cell: (task) => <StateOrStep task={task} />,
    },
    ...fields,
    hasStay && {
      area: 'stay',
      head: <SortHead name="In state" sort="entered" />,
      width: 88,
      isNumber: true,
      cell: ({ entered_at: at, failing_since: since, ended_at: endedAt }) =>
        at !== undefined && endedAt === null && <Age at={since ?? at} />,
    },
    hasVersions &&
      isWide && {
        head: 'Version',
        width: 80,
        cell: ({ attempt, version, start_version: start, ran_version: ran }) => (
          <Titled text={versionCell(attempt, ran ?? version, start)} />
        ),
      },
    hasGroups &&
      (hasSpace || !hasRuns) && { head: 'Group', width: 128, cell: ({ group }) => <Titled text={group} /> },
    hasPriorities &&
      hasSpace && { head: 'Priority', width: 72, isNumber: true, cell: ({ priority }) => priority },
    { area: 'reason', head: 'Agent or reason', cell: (task) => <Reason task={task} /> },
    (hasSpace || !hasStay) && {
      area: 'age',
      head: <SortHead name="Age" sort={undefined} />,
      width: 96,
      isNumber: true,
      cell: ({ submitted_at: at }) => <Age at={at} />,
    },
    // Runs are followed by their time in a state, and their reasons need the space.
    isWide &&
      !hasRuns && {
        head: 'Waited',
        width: 80,
        isNumber: true,
        cell: ({ waiting_ms: ms }) => durationText(ms),
      },
    hasSpace &&
      hasRunTimes && { head: 'Ran', width: 96, isNumber: true, cell: ({ run_ms: ms }) => durationText(ms) },
  ];
  return all.filter((column) => column !== false);
}

function Titled({ text }: { readonly text: string | null | undefined }) {
  return <span title={text ?? undefined}>{text}</span>;
}

function TypeName({ task }: Props) {
  return (
    <>
      <Titled text={task.task_type} />
      {isActor(task) && <small class="kind-of-run">actor</small>}
      {task.daemon !== undefined && <small class="kind-of-run">daemon</small>}
    </>
  );
}

function StateOrStep({ task: { status, waiting, at_steps: steps } }: Props) {
  const text = (steps ?? waiting?.states)?.join(', ');
  const hasFailed = steps !== undefined && (status === 'failed' || status === 'scheduled');
  return (
    <span class={hasFailed ? 'failed-step' : undefined} title={text}>
      {text}
    </span>
  );
}

function durationText(ms: number | undefined): string {
  return ms === undefined ? '' : duration(ms, true);
}

export function Standing({ task }: Props) {
  const isWithoutAgent = useMemo(() => computed(() => isStuck(task, overview.value)), [task]);
  const { glyph, tone } = markOf(task, isWithoutAgent.value);
  return (
    <>
      <Icon of={glyph} tone={tone} />
      {task.diverged === undefined ? task.status.replace('_', ' ') : 'diverged'}
    </>
  );
}

export function Reason({ task }: Props) {
  const { progress, status } = task;
  const text = useText(
    () => reasonOf(task, { overview: overview.value, limits: knownLimits.value, now: shownAt.value }),
    task,
  );
  return (
    <>
      <span title={text}>{text}</span>
      {status === 'running' && progress !== null && <Share of={progress.share} />}
    </>
  );
}

export function Share({ of }: { readonly of: number }) {
  const text = `${Math.floor(of * 100)} %`;
  return (
    <progress class="share" value={of} title={text}>
      {text}
    </progress>
  );
}

/** The time since `at`. While disconnected, shows that time instead. */
export function Age({ at }: { readonly at: number }) {
  const text = useText(
    () =>
      time.value === 'stale' ? clock(at, shownAt.value) : duration(Math.max(0, shownAt.value - at), true),
    at,
  );
  return <>{text}</>;
}

/** Sorts by its column, or reverses the order. Without `sort`, the column is the time of submission. */
function SortHead({ name, sort }: { readonly name: string; readonly sort: string | undefined }) {
  const { filter } = route.value;
  if (isArchive(filter)) return <>{name}</>;
  const isChosen = filter['sort'] === sort;
  const isOldest = orderOf(filter) === 'oldest';
  const order = !isChosen ? '' : isOldest ? 'newest' : 'oldest';
  const scope =
    sort === undefined
      ? ''
      : `; lists only ${sort === 'name' ? 'named tasks' : 'workflows, actors and instances'}`;
  const action = isChosen ? 'Reverse the order' : `Sort by this column${scope}`;
  return (
    <button
      class="sort"
      title={sort === 'entered' ? `${action}. ${STAY_HINT}` : action}
      onClick={() => go({ filter: { ...filter, sort: sort ?? '', order } }, false)}
    >
      <span aria-hidden={!isChosen}>{!isChosen ? '↕' : isOldest ? '↓' : '↑'}</span> {name}
    </button>
  );
}
