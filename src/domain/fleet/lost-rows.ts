/**
 * Gives up cold rows that the value stream has lost. A row whose id is known comes back as a failed task that has lost all its data, and
 * so keeps its name until it is deleted. Any other is forgotten.
 */
import { assert } from '../../lib/assert.ts';
import type { Block } from '../archive/archive-model.ts';
import { blockOf, clearRows, liveRowsOf } from '../archive/blocks.ts';
import type { ColdRowsEvents } from '../archive/cold-rows-model.ts';
import { isCold, setColdChain } from '../base/cold-tasks.ts';
import type { DecisionContext } from '../base/decision.ts';
import { given } from '../base/fields.ts';
import { chainOf, timeIn, type TaskId } from '../base/ids.ts';
import type { FleetState, Task } from '../base/state.ts';
import { stub } from '../base/stored-value.ts';
import { valueBytes } from '../base/value-bytes.ts';
import { removeLostFromCensus } from '../census/census.ts';
import type { Parent } from '../tasks/task-spec.ts';
import { keptSuccessorOf } from '../workflows/chains.ts';
import { nameKeyOf } from '../workflows/names.ts';
import { emptyWorkflow } from '../workflows/workflow-state.ts';
import { LOST_ROW, rowOfColdTask } from './cold-rows.ts';
import { DEFAULT_PRIORITY } from '../tasks/options.ts';

/** What is known of a task without its row. */
export interface LostTask {
  readonly id: TaskId;
  readonly ordinal: number;
  readonly name?: string | undefined;
  readonly isActor?: true | undefined;
  readonly states?: readonly string[] | undefined;
}

/** A cold task that the state refers to. */
export interface ReferredTask {
  readonly id: TaskId;
  type?: string;
  name?: string;
  /** Only if that is in memory, and still lists the task. */
  parent?: Parent;
}

/** By chain. It reads every task in memory. */
export function referredColdTasks(state: FleetState): Map<number, ReferredTask> {
  const found = new Map<number, ReferredTask>();
  const note = (id: string, facts: Omit<ReferredTask, 'id'> = {}): void => {
    if (!isCold(state, id)) return;
    const latest = keptSuccessorOf(state, id as TaskId) ?? (id as TaskId);
    Object.assign(found.getOrInsert(chainOf(id), { id: latest }), facts);
  };
  for (const { latest } of state.chains.values()) note(latest);
  for (const id of [...state.orphans, ...state.keysByWork.keys()]) note(id);
  for (const { key, latest } of state.names.values())
    note(latest, { type: key.slice(0, key.indexOf(' ')), name: key.slice(key.indexOf(' ') + 1) });
  for (const { spec, durable } of state.tasks.values())
    for (const { kind, id, key, type, status } of durable?.children.values() ?? [])
      if (kind === 'child' && status === 'open')
        note(id, { type, parent: { id: spec.id, key, level: (spec.parent?.level ?? 0) + 1 } });
  return found;
}

/** Puts a failed task in the place of this row. */
export function decideLostRow(
  context: DecisionContext,
  { block, index }: { readonly block: Block; readonly index: number },
  lost: LostTask & Pick<ReferredTask, 'parent'>,
): void {
  const row = {
    ...rowOfColdTask(context.state, standInFor(context.state, block.type, lost)),
    endedAt: block.endedFrom,
  };
  context.mayBreak?.(valueBytes(row) + valueBytes(LOST_ROW));
  context.emit({ type: 'archive.recalled', block: block.id, index, row });
  context.emit({ type: 'task.failed', id: lost.id, end: null, error: LOST_ROW, lingers: false });
}

/** Its core is a lost segment, so no retry can run it. */
function standInFor(state: FleetState, type: string, lost: LostTask & Pick<ReferredTask, 'parent'>): Task {
  const { id, ordinal, name, isActor, states = [], parent } = lost;
  const series = name === undefined ? undefined : state.names.get(nameKeyOf(type, name))?.series;
  const predecessor = state.chains.get(chainOf(id))?.first;
  return {
    spec: {
      ...{
        id,
        type,
        payload: stub({ segment: 0, bytes: 0 }),
        priority: DEFAULT_PRIORITY,
        requiredCapabilities: [],
      },
      ...{ target: null, maxRetries: 0, runTimeoutMs: null, notBefore: null, proposal: null },
      ...given({ options: name === undefined ? undefined : { name }, parent }),
    },
    ...{ ordinal, submittedAt: timeIn(id), status: 'suspended', dueAt: null, changed: state.sequence },
    ...{ attempt: 0, attempts: [], failures: 0, interruptions: 0, falseDeaths: 0 },
    ...{ result: undefined, valueBytes: 0, error: null, endedAt: null },
    durable: { ...emptyWorkflow(), wake: {}, states, ...given({ isActor, predecessor }) },
    segments: [{ kind: 'core', id: 0, first: 0, count: 0, parts: [] }],
    cold: { values: 0, recalled: 0 },
    logs: series && { events: { first: series.count, items: [], bytes: 0 } },
  };
}

/** The tasks count as failed and dropped. */
export function applyForgotten(
  state: FleetState,
  { block: id, chains }: ColdRowsEvents['archive.forgotten'],
): void {
  const { counts } = state;
  const block = blockOf(state, id);
  const { kind, type, liveRows } = block;
  assert(kind === 'cold' && chains.length === liveRows, 'a block is forgotten without its chains');
  clearRows(state, block, liveRowsOf(block));
  for (const chain of chains) {
    setColdChain(state, chain, false);
    removeLostFromCensus(state, type);
  }
  const left = (counts.tasksByType.get(type) ?? 0) - liveRows;
  if (left > 0) counts.tasksByType.set(type, left);
  else counts.tasksByType.delete(type);
  counts.tasks.suspended -= liveRows;
  counts.outcomes.failed += liveRows;
  counts.tasksDropped += liveRows;
}
