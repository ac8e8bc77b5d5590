/** Finds the open instances that a machine's code could not continue. It only reads, and runs no action. */
import { ConclaveError } from '../domain/base/errors.ts';
import { endStatuses } from '../domain/base/statuses.ts';
import { getOrMake } from '../lib/get-or-make.ts';
import { taskErrorOf } from '../runtime/agent/attempts/task-error.ts';
import type { FleetSession } from '../sdk/fleet/session.ts';
import type { CheckOptions, CheckReport, StuckInstance } from '../sdk/fleet/statecharts.ts';
import { readTask } from '../sdk/fleet/tasks.ts';
import { type TaskView, PAGE_ITEMS_MAX } from '../wire/views/views.ts';
import type { CompiledChart } from './chart.ts';
import { checkKnown } from './known.ts';
import { readingSite, restore } from './restore.ts';
import { storedIn } from './state-watch.ts';
import { MACHINE, statePaths, type StoredMachine } from './stored.ts';
import { convert } from './versions.ts';
import { startOf } from './start.ts';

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

/** `charts` are by task type. */
export async function checkInstances(
  session: FleetSession,
  charts: ReadonlyMap<string, CompiledChart>,
  { signal }: CheckOptions,
): Promise<CheckReport> {
  const groups = new Map<string, Group>();
  let [checked, stuck] = [0, 0];
  for (const [type, chart] of charts)
    for await (const ids of openIds(session, type)) {
      signal?.throwIfAborted();
      for (const verdict of await Promise.all(ids.map((id) => verdictOn(session, chart, id)))) {
        if (verdict !== 'ended') checked += 1;
        if (typeof verdict === 'string') continue;
        const { states, example } = verdict;
        stuck += 1;
        const key = JSON.stringify([type, states]);
        add(
          getOrMake(groups, key, () => ({ type, states, count: 0, examples: [] })),
          example,
        );
      }
    }
  return { checked, stuck, states: [...groups.values()].sort((a, b) => b.count - a.count) };
}

async function* openIds({ caller }: FleetSession, type: string): AsyncGenerator<string[]> {
  const query = { type, status: 'open', limit: PAGE_ITEMS_MAX, preview: 1 } as const;
  for (let cursor: string | null | undefined; cursor !== null;) {
    const page = await caller.call('tasks', { ...query, ...(cursor !== undefined && { cursor }) });
    const ids = page.tasks.map(({ id }) => id);
    while (ids.length > 0) yield ids.splice(0, READS_MAX);
    cursor = page.next;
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

async function verdictOn(
  session: FleetSession,
  chart: CompiledChart,
  id: string,
): Promise<Stuck | 'fits' | 'ended'> {
  const instance = await readInstance(session, id);
  if (instance === null) return 'ended';
  const { name, stored, task } = instance;
  try {
    await session.wait<unknown>(
      stored === undefined ? startOf(chart, task?.payload, task ?? {}) : load(chart, id, stored),
    );
    return 'fits';
  } catch (error) {
    return {
      states: stored === undefined ? [] : statePaths(stored.snapshot.value),
      example: { id, name, version: stored?.version ?? null, reason: taskErrorOf(error).message },
    };
  }
}

/** Null if the instance has ended since it was listed. `task` is read only if it has not started. */
async function readInstance(
  session: FleetSession,
  id: string,
): Promise<{ name: string | null; stored: StoredMachine | undefined; task: TaskView | undefined } | null> {
  try {
    const view = await session.caller.call('workflow', { id, value: MACHINE });
    if ((endStatuses as readonly string[]).includes(view.status)) return null;
    const stored = storedIn(view);
    const task = stored === undefined ? await readTask(session, id) : undefined;
    return { name: view.name, stored, task };
  } catch (error) {
    if (error instanceof ConclaveError && error.code === 'NOT_FOUND') return null;
    throw error;
  }
}

/** Does what an agent does before the instance's next event, and throws what it would throw. */
async function load(chart: CompiledChart, id: string, stored: StoredMachine): Promise<void> {
  if (stored.version > chart.version)
    throw new Error(
      `it was stored by version ${stored.version}, and waits for that until it is lowered to ${chart.version}`,
    );
  const site = readingSite(id);
  const current = stored.version < chart.version ? await convert(chart, site, stored) : stored;
  checkKnown(chart, current);
  restore(chart, site, current);
}
