/**
 * Measures a leader's in-memory cost to submit, place and complete a task, without I/O, in fleets of any size where every agent
 * can take the task.
 */
import { FORMAT_LATEST } from '../../src/domain/base/format-table.ts';
import { charts } from '../../actors/table.ts';
import { apply, beginEntry, type Author } from '../../src/domain/fleet/apply.ts';
import type { LedgerEvent, TaskSpec } from '../../src/domain/base/events.ts';
import type { AgentId, Incarnation, TaskId } from '../../src/domain/base/ids.ts';
import { Placement } from '../../src/domain/placement/placement.ts';
import { emptyState } from '../../src/domain/fleet/empty-state.ts';

const AT = 1_750_000_000_000;
const incarnation = 'life' as Incarnation;
const author: Author = { term: 1, id: 'agent_0' as AgentId, incarnation, genesis: 'bench' };
const SLOTS = 4;
const BATCH = 100;

function fleetInMemory(agents: number) {
  const state = emptyState();
  beginEntry(state, { sequence: 1, term: 1, at: AT });
  const placement = new Placement(state, { loadOf: () => 0, isEligible: () => true });
  const emit = (event: LedgerEvent): void => {
    apply(state, event, author, charts);
    placement.observe(event);
  };
  emit({ type: 'term.started', cause: 'start', candidates: [], durationMs: 0, vacancyMs: 0 });
  const profile = {
    capabilities: [],
    priority: 0,
    slots: SLOTS,
    electable: true,
    labels: {},
    handles: ['*'],
  };
  for (let i = 0; i < agents; i += 1)
    emit({ type: 'member.joined', id: `agent_${i}` as AgentId, incarnation, profile });
  return { placement, emit };
}

/** Returns a function that runs a hundred tasks through a fleet of this size, and returns the microseconds per task. */
export function assigningFleet(agents: number): () => number {
  const { placement, emit } = fleetInMemory(agents);
  let made = 0;
  return () => {
    const startedAt = performance.now();
    const ids = Array.from({ length: BATCH }, () => {
      made += 1;
      return String(made).padStart(26, '0') as TaskId;
    });
    for (const id of ids) emit({ type: 'task.submitted', task: specOf(id) });
    // A small fleet has fewer than a hundred slots, so the remaining tasks take the slots of completed ones.
    for (let left = BATCH; left > 0;) {
      const placed: TaskId[] = [];
      left -= placement.place(BATCH, ({ id, agent, attempt }) => {
        placed.push(id);
        emit({ type: 'task.assigned', id, agent, attempt });
      });
      for (const id of placed) emit({ type: 'task.completed', id, attempt: 1, result: 'null' });
    }
    emit({ type: 'tasks.dropped', ids });
    return ((performance.now() - startedAt) * 1_000) / BATCH;
  };
}

/**
 * A fleet whose backlog is spread over groups under a `running` limit. Each call places about so many tasks, and returns the
 * microseconds of one placement with its assignment applied. Completing the tasks and refilling the backlog are not timed.
 */
export function placingFleet(of: {
  readonly groups: number;
  readonly backlog: number;
}): (tasks: number) => number {
  const { placement, emit } = fleetInMemory(BATCH / SLOTS);
  emit({ type: 'format.raised', format: FORMAT_LATEST });
  emit({ type: 'limit.set', id: 'tenant:*', running: BATCH / Math.min(of.groups, BATCH), rate: null });
  let made = 0;
  const submit = (): void => {
    made += 1;
    const spec = specOf(String(made).padStart(26, '0') as TaskId);
    emit({
      type: 'task.submitted',
      task: Object.assign(spec, { options: { group: `tenant:${made % of.groups}` } }),
    });
  };
  while (made < of.backlog) submit();
  return (tasks) => {
    let [placed, ms] = [0, 0];
    while (placed < tasks) {
      const ids: TaskId[] = [];
      const startedAt = performance.now();
      placed += placement.place(BATCH, ({ id, agent, attempt }) => {
        ids.push(id);
        emit({ type: 'task.assigned', id, agent, attempt });
      });
      ms += performance.now() - startedAt;
      for (const id of ids) {
        emit({ type: 'task.completed', id, attempt: 1, result: 'null' });
        submit();
      }
      emit({ type: 'tasks.dropped', ids });
    }
    return (ms * 1_000) / placed;
  };
}

function specOf(id: TaskId): TaskSpec<string> {
  const limits = { priority: 5, requiredCapabilities: [], maxRetries: 3, runTimeoutMs: null };
  return { id, type: 'work', payload: 'null', target: null, notBefore: null, proposal: null, ...limits };
}
