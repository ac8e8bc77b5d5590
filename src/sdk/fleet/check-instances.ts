/** Finds the open instances of machines or plain actors that some code could not continue. It only reads. */
import type { StateValue } from 'xstate';
import { ConclaveError } from '../../domain/base/errors.ts';
import { endStatuses } from '../../domain/base/statuses.ts';
import type { ChartGraph } from '../../lib/chart-graph.ts';
import { counted } from '../../lib/counted.ts';
import { statePaths } from '../../lib/state-paths.ts';
import { taskErrorOf } from '../../runtime/agent/attempts/task-error.ts';
import type { FleetSession } from './session.ts';
import {
  listStatecharts,
  type CheckReport,
  type InstanceCheckOptions,
  type StuckInstance,
} from './statecharts.ts';
import { readTask } from './tasks.ts';
import { MACHINE, type ReadableState } from '../../wire/messages/instances.ts';
import { type TaskView, PAGE_ITEMS_MAX } from '../../wire/views/views.ts';

const EXAMPLES_MAX = 5;
/** Instances that are read at once. */
const READS_MAX = 16;

interface Stuck {
  readonly states: readonly string[];
  readonly example: StuckInstance;
}

interface Group {
  readonly type: string;
  readonly states: readonly string[];
  count: number;
  readonly examples: StuckInstance[];
}

interface Instance<Stored> {
  readonly name: string | null;
  readonly stored: Stored | undefined;
  /** Of its unread messages and its next reminders. Empty without `readsMessages`. */
  readonly messageTypes: readonly string[];
}

interface InstanceDetails extends Pick<Instance<unknown>, 'name' | 'messageTypes'> {
  readonly readTask: () => Promise<TaskView>;
  /** Null if the fleet lacks the statechart of that version. */
  readonly readChart: (version: number) => Promise<ChartGraph | null>;
  /** For what does not stop the instance. */
  readonly warn: (text: string) => void;
}

/** `stored` is undefined if the instance has no state yet. */
export type InstanceLoader<Stored> = (
  id: string,
  stored: Stored | undefined,
  details: InstanceDetails,
) => Promise<unknown>;

/** Throws if the state is of a later version than the checked code. */
export function checkNotNewer(stored: { readonly version: number }, version: number): void {
  if (stored.version > version)
    throw new Error(
      `it was stored by version ${stored.version}, and waits for that until it is lowered to ${version}`,
    );
}

/** `loaders` are by task type. Each throws what an agent would throw before the instance's next message. */
export async function checkInstances<Stored extends ReadableState>(
  session: FleetSession,
  loaders: Iterable<readonly [string, InstanceLoader<Stored>]>,
  { signal, checkedTypes, ignored, onChecked }: InstanceCheckOptions,
  { readsMessages = false } = {},
): Promise<CheckReport> {
  const groups = new Map<string, Group>();
  const warned = new Map<string, number>();
  let [checked, stuck] = [0, 0];
  for (const [type, load] of loaders) {
    if (checkedTypes?.has(type) === true) continue;
    checkedTypes?.add(type);
    const warn = (text: string): void => {
      const key = `of ${type}: ${text}`;
      warned.set(key, (warned.get(key) ?? 0) + 1);
    };
    const charts = new Map<number, Promise<ChartGraph | null>>();
    const readChart = (version: number): Promise<ChartGraph | null> =>
      charts.getOrInsertComputed(version, async () => {
        const [view] = await listStatecharts(session, { type, version });
        return view?.version === version ? (view.shape ?? null) : null;
      });
    for await (const ids of openIds(session, type)) {
      signal?.throwIfAborted();
      const wanted = ids.filter((id) => ignored?.has(id) !== true);
      for (const verdict of await Promise.all(
        wanted.map((id) => verdictOn(session, load, id, { readsMessages, readChart, warn })),
      )) {
        if (verdict !== 'ended') checked += 1;
        if (typeof verdict === 'string') continue;
        const { states, example } = verdict;
        stuck += 1;
        const key = JSON.stringify([type, states]);
        add(
          groups.getOrInsertComputed(key, () => ({ type, states, count: 0, examples: [] })),
          example,
        );
      }
      // A chart that could not be read says nothing about the code.
      await Promise.all(charts.values());
      onChecked?.(ids.length);
    }
  }
  const states = [...groups.values()].sort((a, b) => b.count - a.count);
  const warnings = Array.from(warned, ([text, count]) => `${counted(count, 'instance')} ${text}`);
  return { checked, stuck, states, ...(warnings.length > 0 && { warnings }) };
}

/** The open tasks of a type, or of all types, in pages and without their values. */
export async function* openTasks(
  { caller }: FleetSession,
  type: string | undefined,
): AsyncGenerator<readonly TaskView[]> {
  const query = { type, status: 'open', limit: PAGE_ITEMS_MAX, preview: 1 } as const;
  for (let cursor: string | null | undefined; cursor !== null;) {
    const page = await caller.call('tasks', { ...query, ...(cursor !== undefined && { cursor }) });
    yield page.tasks;
    cursor = page.next;
  }
}

async function* openIds(session: FleetSession, type: string): AsyncGenerator<string[]> {
  for await (const tasks of openTasks(session, type)) {
    const ids = tasks.map(({ id }) => id);
    while (ids.length > 0) yield ids.splice(0, READS_MAX);
  }
}

/** Once there are enough examples, one with a new reason replaces one whose reason is repeated. */
function add(group: Group, example: StuckInstance): void {
  const { examples } = group;
  const reasons = examples.map(({ reason }) => reason);
  const repeated = reasons.findLastIndex((reason, i) => reasons.indexOf(reason) < i);
  group.count += 1;
  if (examples.length < EXAMPLES_MAX) examples.push(example);
  else if (repeated >= 0 && !reasons.includes(example.reason)) examples[repeated] = example;
}

async function verdictOn<Stored extends ReadableState>(
  session: FleetSession,
  load: InstanceLoader<Stored>,
  id: string,
  {
    readsMessages,
    ...shared
  }: { readonly readsMessages: boolean } & Pick<InstanceDetails, 'readChart' | 'warn'>,
): Promise<Stuck | 'fits' | 'ended'> {
  const instance = await readInstance<Stored>(session, id, readsMessages);
  if (instance === null) return 'ended';
  const { name, stored } = instance;
  let task: Promise<TaskView> | undefined;
  try {
    const details = { ...instance, ...shared, readTask: () => (task ??= readTask(session, id)) };
    await session.wait(load(id, stored, details));
    return 'fits';
  } catch (error) {
    // A read that has failed says nothing about the code.
    if ((await task?.catch(nullIfGone)) === null) return 'ended';
    return {
      states: stored === undefined ? [] : statePaths(stored.snapshot.value as StateValue),
      example: { id, name, version: stored?.version ?? null, reason: taskErrorOf(error).message },
    };
  }
}

/** Null if the instance has ended since it was listed. */
async function readInstance<Stored>(
  session: FleetSession,
  id: string,
  readsMessages: boolean,
): Promise<Instance<Stored> | null> {
  try {
    const view = await session.caller.call('workflow', { id, value: MACHINE });
    if ((endStatuses as readonly string[]).includes(view.status)) return null;
    const stored = view.saved[0]?.value as Stored | undefined;
    const messageTypes = readsMessages ? await readMessageTypes(session, id) : [];
    return { name: view.name, stored, messageTypes };
  } catch (error) {
    return nullIfGone(error);
  }
}

function nullIfGone(error: unknown): null {
  if (error instanceof ConclaveError && error.code === 'NOT_FOUND') return null;
  throw error;
}

async function readMessageTypes({ caller }: FleetSession, id: string): Promise<string[]> {
  const types: string[] = [];
  const query = { id, saved: false, details: true, preview: 1 } as const;
  for (let cursor: string | null | undefined; cursor !== null;) {
    const page = await caller.call('workflow', { ...query, ...(cursor !== undefined && { cursor }) });
    for (const { type } of [...page.messages, ...(page.reminders?.first ?? [])])
      if (type !== null) types.push(type);
    cursor = page.next;
  }
  return types;
}
