/** Actions on the selected tasks. A dry run counts them for the confirmation, then one request changes them all. */
import { sumOf } from '../../../lib/sum.ts';
import { preview, Refusal } from '../../api/request.ts';
import type { Task } from '../../api/shapes.ts';
import { useActing } from '../../parts/acting.ts';
import { ActButton } from '../../parts/act-button.tsx';
import { ask } from '../../parts/question.tsx';
import { SelectionBar } from '../../parts/selection.tsx';
import { countTicks, isTicked, noTicks, type Ticks } from '../../parts/ticks.ts';
import { plural } from '../../parts/wording.ts';
import { route } from '../../state/route.ts';
import { whyNot } from '../../state/session.ts';
import { overview, shownAt } from '../../state/shown.ts';
import {
  afterHookText,
  HELD_TEXT,
  impactOf,
  past,
  questionOf,
  questionOfRetryNow,
  skippingUnindexed,
  sparedInstancesText,
  sparedText,
  warningsIn,
  type Impact,
  type Selection,
  type Found,
} from './bulk.ts';
import { carryOut, commandFor, dryRun } from './dry-run.ts';
import { IDS_MAX } from './searched.ts';
import { canChange, isArchive, selectionOf, statusOf, type Change } from './filter.ts';

interface Props {
  readonly rows: readonly Task[];
  readonly total: number | null;
  /** How many tasks the filters on fields could not judge. */
  readonly unindexed: number;
  readonly ticks: Ticks;
  readonly onTick: (ticks: Ticks) => void;
}

const inapplicable: Readonly<Record<Change, string>> = {
  cancel: 'The selected tasks have already ended',
  retry: 'Only failed or diverged tasks can be retried',
  delete: 'Only ended tasks can be deleted',
};

export function BulkBar({ rows, total, unindexed, ticks, onTick }: Props) {
  const { isBusy, problem, act } = useActing();
  const { filter } = route.value;
  const number = countTicks(ticks, total ?? rows.length);
  const chosen = ticks.isAll ? [] : rows.filter(({ task_id: id }) => isTicked(ticks, id));
  const statuses = new Set(ticks.isAll ? [statusOf(filter)] : chosen.map(({ status }) => status));
  const hasDiverged = ticks.isAll
    ? filter['diverged'] === 'true'
    : chosen.some(({ diverged }) => diverged !== undefined);
  const skipped = ticks.isAll ? unindexed : 0;
  const selected: Selection = ticks.isAll
    ? { ...selectionOf(filter), ...(skipped > 0 && { skip_unindexed: true }) }
    : { ids: [...ticks.keys] };

  const prepare = async (how: Change, options: Selection = {}): Promise<void> => {
    const plan = await dryRun(how, { ...selected, ...options }).catch((error: unknown) => {
      const isHeld = how === 'cancel' && overview.value?.status.hold !== undefined;
      throw isHeld && error instanceof Refusal && error.status === 409 ? new Error(HELD_TEXT) : error;
    });
    const {
      found,
      parts: [selection = {}],
    } = plan;
    const isNow = 'now' in options;
    if (found.count === 0 && isNow) throw new Error('None of the selected tasks pauses between two tries.');
    if (found.count === 0 && found.skipped_actors !== undefined)
      throw new Error(sparedText(found.skipped_actors));
    if (found.count === 0 && found.skipped_instances !== undefined)
      throw new Error(sparedInstancesText(found.skipped_instances));
    if (found.count === 0 && found.skipped_after_hook !== undefined)
      throw new Error(afterHookText(found.skipped_after_hook));
    if (found.count === 0 && found.skipped_hooks !== undefined) throw new Error(warningsIn(found).join(' '));
    if (found.count === 0) throw new Error(`None of the selected tasks can be ${past[how]}.`);
    const impact =
      ticks.isAll && plan.tasks === null
        ? await impactOfAll(how, { selection, found })
        : { ...impactOf(how === 'delete' ? [] : (plan.tasks ?? chosen), shownAt.value), total: found.count };
    const command = commandFor(how, plan);
    const question = isNow
      ? questionOfRetryNow(found.count, command)
      : questionOf(how, { impact, found, selected: total === null && ticks.isAll ? null : number, command });
    ask({
      ...skippingUnindexed(question, skipped),
      act: async (change) => {
        await carryOut(change, how, plan);
        onTick(noTicks);
      },
    });
  };
  const button = (how: Change, name: string) => {
    const why = whyNot.value ?? whyNotAll(ticks) ?? whyNotThese(how, statuses, ticks, hasDiverged);
    return (
      <ActButton why={why} isBusy={isBusy} onPress={() => act(() => prepare(how))}>
        {name}
      </ActButton>
    );
  };
  return (
    <SelectionBar number={number} detail={problem ?? detailOf(statuses)} onTick={onTick}>
      {button('cancel', `Cancel ${plural(number, 'task')}`)}
      {button('retry', 'Retry')}
      {(ticks.isAll ? rows : chosen).some((each) => each.can_retry_now === true) && (
        <ActButton
          why={whyNot.value ?? whyNotAll(ticks)}
          isBusy={isBusy}
          onPress={() => act(() => prepare('retry', { now: true }))}
        >
          Retry now
        </ActButton>
      )}
      {button('delete', 'Delete')}
    </SelectionBar>
  );
}

/** A bulk change knows no order, so it would also reach the tasks that a sorted list leaves out. */
function whyNotAll({ isAll }: Ticks): string | null {
  if (isAll && isArchive(route.value.filter))
    return 'A filter would also select other tasks: select archived runs individually';
  const { sort, state } = route.value.filter;
  const isPartial = sort === 'name' || (sort !== undefined && state === undefined);
  return isAll && isPartial ? 'A sorted list leaves out plain tasks: sort by age to select all' : null;
}

function whyNotThese(
  how: Change,
  statuses: ReadonlySet<string>,
  { keys }: Ticks,
  hasDiverged: boolean,
): string | null {
  if (keys.size > IDS_MAX)
    return `Select at most ${plural(IDS_MAX, 'task')} individually, or filter the list and select all`;
  if ((how === 'retry' && hasDiverged) || [...statuses].some((status) => canChange(how, status))) return null;
  return inapplicable[how];
}

function detailOf(statuses: ReadonlySet<string>): string {
  const [only] = statuses;
  return statuses.size === 1 && only !== undefined && only !== 'open' && only !== 'all'
    ? `all ${only.replace('_', ' ')}`
    : '';
}

/** Counts assigned and running tasks separately, because cancelling them loses work. */
async function impactOfAll(
  how: Change,
  { selection, found }: { readonly selection: Selection; readonly found: Found },
): Promise<Impact> {
  const { status, force, ...filter } = selection;
  const held = ['assigned', 'running'].filter((each) => how === 'cancel' && (status ?? each) === each);
  // `all` cannot be combined with a filter such as `status`.
  const { all: _all, ...narrow } = filter;
  const counts = await Promise.all(
    held.map((each) => preview<Found>('tasks/cancel', { ...narrow, status: each })),
  );
  // These dry runs leave out actors.
  const running = sumOf(counts, (each) => each.count + (force === true ? (each.skipped_actors ?? 0) : 0));
  return { total: found.count, running: Math.min(running, found.count), lostMs: null, cleanups: 'some' };
}
