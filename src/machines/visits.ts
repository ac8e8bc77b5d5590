/**
 * Keeps what has ended in the current visit of each state, so that other code does not begin it again. An activity of an active state is
 * under way, has ended, or has not begun because the code has gained it since the state was entered. Only the last kind may begin.
 */
import type { StateValue } from 'xstate';
import { activitiesAt, isSameName, isUnderWay, newRegionsAt, statesAt, type Activity } from './activities.ts';
import type { CompiledChart } from './chart.ts';
import { runningMachines, stateOfMachine, type RunningMachine } from './known.ts';
import type { MachineTables } from './sources.ts';
import type { ActivityName, StoredMachine, StoredTimer } from './stored.ts';
import { ownerOf } from './timers.ts';

type Ended = NonNullable<StoredMachine['ended']>;

/** The activities of the machine's active states that are neither under way nor have ended. */
export function notBegunIn({ key, tables, state }: RunningMachine, stored: StoredMachine): Activity[] {
  const ended = stored.ended?.[key] ?? [];
  return activitiesAt(tables, state.value).filter(
    (each) => !isUnderWay(each, key, stored) && !ended.some((name) => isSameName(name, each.name)),
  );
}

/** Those of `notBegunIn` that are in a new region. Without them, its parallel state could never be done. */
export function notBegunInNewRegions(machine: RunningMachine, stored: StoredMachine): Activity[] {
  const regions = newRegionsAt(machine.tables.machine.root, machine.state.value);
  if (regions.length === 0) return [];
  const paths = new Set(regions.flatMap((region) => statesAt(region)).map(({ path }) => path.join('.')));
  return notBegunIn(machine, stored).filter(({ name: [path] }) => paths.has(path));
}

/** Adds to the result of a step what has ended, and the signatures of its timers. `before` is undefined at the start. */
export function withVisits(
  chart: CompiledChart,
  before: StoredMachine | undefined,
  after: StoredMachine,
): StoredMachine {
  const ended: Record<string, readonly ActivityName[]> = {};
  const signatures = new Map<string, string>();
  for (const machine of runningMachines(chart, after)) {
    const { key, tables, state } = machine;
    const activities = activitiesAt(tables, state.value);
    for (const { id, name } of activities) if (name[1] === 'after') signatures.set(`${key} ${id}`, name[3]);
    const idle = activities.filter((each) => !isUnderWay(each, key, after));
    const earlier = before?.ended?.[key] ?? [];
    if (idle.length + earlier.length === 0) continue;
    const previous = before && stateOfMachine(before, key);
    const notBegun = before && previous ? notBegunIn({ ...machine, state: previous }, before) : [];
    const active = pathsAt(tables, state.value);
    const names = [
      ...idle.filter((each) => !notBegun.includes(each)).map(({ name }) => name),
      // Code that has these may return, as after a rollback.
      ...earlier.filter(
        (name) => active.has(name[0]) && !activities.some((each) => isSameName(each.name, name)),
      ),
    ];
    if (names.length > 0) ended[key] = names;
  }
  const timers = after.timers.map((timer) => {
    const signature = signatures.get(`${ownerOf(timer)} ${timer.id}`);
    return signature === undefined || signature === timer.signature ? timer : { ...timer, signature };
  });
  return { ...after, timers, ended };
}

/**
 * Finds in this code the activities that have ended, and the running timers whose delay has changed, and gives them their present names.
 * `old` is the instance before `migrate`, and `stored` after it.
 */
export function withPresentNames(
  chart: CompiledChart,
  old: StoredMachine & { readonly ended: Ended },
  stored: StoredMachine,
): StoredMachine {
  const ended: Record<string, readonly ActivityName[]> = {};
  let { timers } = stored;
  for (const { key, tables, state } of runningMachines(chart, stored)) {
    const names = old.ended[key] ?? [];
    const lost = timers.filter(
      (timer) => timer.signature !== undefined && ownerOf(timer) === key && !tables.delays.has(timer.id),
    );
    if (names.length + lost.length === 0) continue;
    // What `migrate` has removed starts again.
    const idle = activitiesAt(tables, state.value).filter(
      (each) => !isUnderWay(each, key, stored) && !isUnderWay(each, key, old),
    );
    const moved = inPresentStates(tables, names, idle, [stateOfMachine(old, key)?.value ?? {}, state.value]);
    const lostNames = lost.flatMap((timer) => nameOfLost(tables, state.value, timer));
    const pairs = paired([...moved, ...lostNames.map(({ name }) => name)], idle);
    ended[key] = moved.map((name) => pairs.get(name)?.name ?? name);
    for (const { timer, name } of lostNames) {
      const { id } = pairs.get(name) ?? timer;
      const { label } = tables.delays.get(id) ?? timer;
      timers = timers.map((each) => (each === timer ? { ...timer, id, label } : each));
    }
  }
  return { ...stored, timers, ended };
}

function pathsAt({ machine }: MachineTables, value: StateValue): Set<string> {
  return new Set(statesAt(machine.root, value).map(({ path }) => path.join('.')));
}

/** Empty if the timer's state is not among the active ones. */
function nameOfLost(
  { machine }: MachineTables,
  value: StateValue,
  timer: StoredTimer,
): { timer: StoredTimer; name: ActivityName }[] {
  const owners = statesAt(machine.root, value).filter(({ id }) => timer.id.endsWith(`.${id}`));
  const [node] = owners.sort((a, b) => b.id.length - a.id.length);
  if (node === undefined) return [];
  const delay = timer.id.slice('xstate.after.'.length, -node.id.length - 1);
  return [{ timer, name: [node.path.join('.'), 'after', delay, timer.signature ?? ''] }];
}

/**
 * Moves the names of each state that `migrate` has left to the state that continues it: the entered one that has most of them, or else
 * the same key. If the code still has the state that was left, only an activity that is the same in every way stays ended.
 */
function inPresentStates(
  tables: MachineTables,
  names: readonly ActivityName[],
  idle: readonly Activity[],
  [before, after]: readonly [StateValue, StateValue],
): ActivityName[] {
  const [wasActive, active] = [pathsAt(tables, before), pathsAt(tables, after)];
  const entered = new Set([...active].filter((path) => !wasActive.has(path)));
  const result = names.filter(([path]) => active.has(path));
  for (const left of new Set(names.map(([path]) => path).filter((path) => !active.has(path)))) {
    const ways = tables.paths.has(left) ? sameness.slice(0, 1) : sameness;
    const candidates = Array.from(entered, (path) => {
      const moved = names.flatMap(([its, ...rest]) => (its === left ? [[path, ...rest] as const] : []));
      const found = [...paired(moved, idle, ways).keys()];
      const hasSameKey = path.split('.').at(-1) === left.split('.').at(-1);
      return { path, found, rank: found.length + (hasSameKey ? 0.5 : 0) };
    });
    const [best] = candidates.filter(({ found }) => found.length > 0).sort((a, b) => b.rank - a.rank);
    if (best === undefined) continue;
    entered.delete(best.path);
    result.push(...best.found);
  }
  return result;
}

type Sameness = (a: ActivityName, b: ActivityName) => boolean;

/** The ways in which two activities of one state and kind are the same, the surest first. */
const sameness: readonly Sameness[] = [isSameName, (a, b) => a[2] === b[2], (a, b) => a[3] === b[3]];

function paired(
  names: readonly ActivityName[],
  activities: readonly Activity[],
  ways = sameness,
): Map<ActivityName, Activity> {
  const pairs = new Map<ActivityName, Activity>();
  const free = new Set(activities);
  for (const isSame of ways)
    for (const name of names.filter((each) => !pairs.has(each))) {
      const found = [...free].find(
        ({ name: its }) => its[0] === name[0] && its[1] === name[1] && isSame(its, name),
      );
      if (found === undefined) continue;
      pairs.set(name, found);
      free.delete(found);
    }
  return pairs;
}
