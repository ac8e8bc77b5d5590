/** Compares a stored instance with the current code, and migrates one that an earlier version stored. */
import { MACHINE_CHANGED } from '../domain/versions/task-versions.ts';
import type { AnyStateNode, StateValue } from 'xstate';
import { invalidField } from '../domain/base/errors.ts';
import { given, isRecord } from '../domain/base/fields.ts';
import { asSent } from '../sdk/tasks/standard-schema.ts';
import type { DurableChart, OldInstance } from './chart.ts';
import type { MachineStep } from './effects.ts';
import { Macrostep, type StepSite } from './macrostep.ts';
import type { StoredMachine } from './stored.ts';
import { withTimer } from './timers.ts';

class MachineChanged extends Error {
  override readonly name = MACHINE_CHANGED.name;
  readonly code = MACHINE_CHANGED.code;
}

/** Throws `MACHINE_CHANGED` if the code does not know a stored state, timer or actor. XState would drop some of them silently. */
export function checkKnown(chart: DurableChart, stored: StoredMachine): void {
  const unknown = firstUnknown(chart, stored);
  if (unknown === null) return;
  const remedy =
    stored.version < chart.version
      ? `convert it in migrate, from version ${stored.version}`
      : stored.version > chart.version
        ? `deploy version ${stored.version} again`
        : 'go back to the earlier code, or raise version and convert it in migrate';
  throw new MachineChanged(
    `the machine no longer has ${unknown}. The stored state is unchanged: ${remedy}, then retry the task`,
  );
}

function firstUnknown(chart: DurableChart, { snapshot, timers, actors }: StoredMachine): string | null {
  const state = unknownState(chart, chart.machine.root, snapshot.value);
  if (state !== null) return state;
  for (const [history, states] of Object.entries(snapshot.historyValue ?? {})) {
    const gone = chart.nodes.has(history) ? states.find(({ id }) => !chart.nodes.has(id)) : undefined;
    if (gone !== undefined) return `the state ${gone.id}, which ${history} remembers`;
  }
  for (const { id, event, isUnhandled } of timers) {
    if (event === undefined && !chart.delays.has(id))
      return `the timer ${id} (a timer is named after its delay and its state; a named delay can change freely)`;
    if (event !== undefined && isUnhandled !== true && !chart.handles(event.type))
      return `a transition for ${event.type}, which a timer will raise`;
  }
  for (const { id, src, isInvoked, end } of actors) {
    if (end !== undefined) continue;
    if (!Object.hasOwn(chart.machine.implementations.actors, src))
      return `the actor ${src}, which is running`;
    if (isInvoked === true && chart.invokes.get(id)?.has(src) !== true)
      return `the invoke ${id} of the actor ${src}, which is running`;
  }
  return null;
}

function unknownState(chart: DurableChart, node: AnyStateNode, value: StateValue): string | null {
  const entries = typeof value === 'string' ? ([[value, {}]] as const) : Object.entries(value);
  // With history states, XState itself can make two children of a compound state active.
  if (entries.length > 1 && node.type !== 'parallel' && !chart.hasHistory)
    return `parallel regions in ${node.path.join('.') || 'its root'}`;
  for (const [key, inner = {}] of entries) {
    const child = Object.hasOwn(node.states, key) ? node.states[key] : undefined;
    const path = (): string => [...node.path, key].join('.');
    if (child === undefined || child.type === 'history') return `the state ${path()}`;
    // No event would ever leave it.
    if (child.type === 'final' && node.parent === undefined && node.type === 'compound')
      return `the state ${path()} as one that is not final`;
    const unknown = unknownState(chart, child, inner);
    if (unknown !== null) return unknown;
  }
  return null;
}

/**
 * Runs `migrate`, and then gives the instance the timers and invoked actors of the states that it is in: those of other states stop,
 * and missing ones start. No entry or exit action runs.
 */
export async function migrated(
  chart: DurableChart,
  site: StepSite,
  old: StoredMachine,
): Promise<MachineStep> {
  const converted = await convert(chart, old);
  checkKnown(chart, converted);
  const kept = new Set(converted.actors.map(({ key }) => key));
  const removed = old.actors.filter(({ key }) => !kept.has(key));
  const step = new Macrostep(chart, site, { ...converted, actors: [...converted.actors, ...removed] });
  const snapshot = step.restore(converted);
  const active = snapshot._nodes as readonly AnyStateNode[];
  const invokes = active.flatMap((node) => node.invoke);
  const afters = active.flatMap(
    (node): { readonly eventType: string; readonly delay: unknown }[] => node.after,
  );
  step.children.stopWhere(
    ({ key, id, src, isInvoked }) =>
      !kept.has(key) || (isInvoked === true && !invokes.some((each) => each.id === id && each.src === src)),
  );
  step.timers = step.timers.filter(
    ({ id, event }) => event !== undefined || afters.some((each) => each.eventType === id),
  );
  const scope = { context: snapshot.context as unknown, event: { type: 'xstate.init' }, self: step.self };
  const resolved = (value: unknown): unknown =>
    typeof value === 'function' ? (value as (argument: unknown) => unknown)(scope) : value;
  for (const { eventType: id, delay } of afters) {
    if (step.timers.some((timer) => timer.id === id)) continue;
    const ms = resolved(typeof delay === 'string' ? chart.machine.implementations.delays[delay] : delay);
    step.timers = withTimer(chart, step.timers, { id, event: { type: id }, delay: Number(ms) }, site.now());
  }
  for (const { id, src, input } of invokes)
    if (!step.children.stored.some((actor) => actor.id === id))
      step.children.start(id, src as string, resolved(input));
  return step.finish(old.moves);
}

async function convert({ migrate }: DurableChart, old: StoredMachine): Promise<StoredMachine> {
  if (migrate === null) return old;
  const { snapshot, timers, actors, nodes: _, ...rest } = old;
  const { value, context, historyValue = {} } = snapshot;
  const before = { value, context, historyValue, timers, actors };
  // A copy, since `migrate` may change its argument.
  const returned: unknown = await migrate(structuredClone(before) as OldInstance, old.version);
  if (!isRecord(returned))
    throw invalidField('migrate', 'must return the fields that change, such as { value, context }');
  const after = { ...before, ...(asSent(given(returned), 'migrate') as Partial<OldInstance>) };
  checkShape(after);
  return {
    ...rest,
    snapshot: {
      status: 'active',
      value: after.value,
      context: after.context,
      historyValue: after.historyValue,
    },
    timers: after.timers,
    actors: after.actors,
  };
}

function checkShape({
  value,
  context,
  historyValue,
  timers,
  actors,
}: Record<keyof OldInstance, unknown>): void {
  const isListOf = (list: unknown, fields: Readonly<Record<string, string>>): boolean =>
    Array.isArray(list) &&
    list.every(
      (each) => isRecord(each) && Object.entries(fields).every(([name, type]) => typeof each[name] === type),
    );
  if (typeof value !== 'string' && !isRecord(value))
    throw invalidField('migrate.value', "must be a state value, such as 'open' or { open: 'urgent' }");
  if (!isRecord(context)) throw invalidField('migrate.context', 'must be an object');
  if (
    !isRecord(historyValue) ||
    !Object.values(historyValue).every((list) => isListOf(list, { id: 'string' }))
  )
    throw invalidField('migrate.historyValue', 'must map ids of history states to lists of { id }');
  if (!isListOf(timers, { id: 'string', at: 'number' }))
    throw invalidField('migrate.timers', 'must be a list of timers, each with id and at');
  if (!isListOf(actors, { id: 'string', src: 'string', key: 'string' }))
    throw invalidField('migrate.actors', 'must be a list of actors, each with id, src and key');
}
