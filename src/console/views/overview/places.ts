/** Where the open tasks of a type are: in which states, at which steps, or with which status. */
import { sumOf } from '../../../lib/sum.ts';
import type { Overview, TaskType } from '../../api/shapes.ts';

/** Each source has a limited number of types, so any of them may lack this one. */
export interface TypeRow {
  readonly type: string;
  readonly isActor: boolean;
  readonly recent: TaskType | undefined;
  readonly runs: Overview['runs'][number] | undefined;
  readonly work: Overview['work'][number] | undefined;
}

export interface Place {
  readonly label: string;
  readonly tasks: number;
  /** Selects them in the list of the type's tasks. */
  readonly filter: Readonly<Record<string, string>>;
  readonly isBad?: boolean;
}

export function placesOf(row: TypeRow): Place[] {
  const { isActor, recent, runs, work } = row;
  const inStatus = (status: string, tasks?: number): Place => ({
    label: status.replace('_', ' '),
    tasks: tasks ?? runs?.states.find(({ label, state }) => state === null && label === status)?.runs ?? 0,
    filter: { status },
  });
  const states = (runs?.states ?? []).flatMap(({ label, state, runs: tasks }) =>
    state === null ? [] : { label, tasks, filter: { state, sort: 'entered' } },
  );
  const isStuck = work?.state === 'stuck';
  const pending = inStatus('pending', work?.pending ?? recent?.pending);
  const places = [
    { label: 'diverged', tasks: runs?.diverged ?? 0, filter: { diverged: 'true' }, isBad: true },
    // A failed actor has not ended for good: it keeps its state, and waits for a person.
    { ...inStatus('failed', isActor ? runs?.failed : 0), isBad: true },
    ...(isStuck ? [{ ...pending, label: `pending: ${work.why}`, isBad: true }] : []),
    ...(states.length > 0
      ? states
      : [
          ...suspendedPlaces(row, inStatus('suspended', work?.suspended)),
          inStatus('running', work?.running ?? recent?.running),
          ...(isStuck ? [] : [pending]),
          inStatus('awaiting_approval', work?.held),
          inStatus('scheduled', work?.scheduled),
        ]),
  ];
  return places.filter(({ tasks }) => tasks > 0);
}

/** The steps take the place of the status. It stays behind them if they leave out some tasks, other than diverged ones and idle actors. */
function suspendedPlaces({ isActor, runs }: TypeRow, all: Place): Place[] {
  const filter = { ...all.filter, sort: 'entered' };
  const steps = (runs?.steps ?? []).map(({ step, runs: tasks }) => ({
    label: `at ${step}`,
    tasks,
    filter: { ...filter, step },
  }));
  const tasks = all.tasks - (runs?.diverged ?? 0);
  if (isActor || sumOf(steps, (each) => each.tasks) >= tasks) return steps;
  return [...steps, { label: steps.length === 0 ? 'suspended' : 'suspended in all', tasks, filter }];
}
