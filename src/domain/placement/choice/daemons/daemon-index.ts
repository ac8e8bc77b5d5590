/** Where the open daemons are. The leader derives it from the state, and updates one daemon at a time. */
import { getOrMake } from '../../../../lib/get-or-make.ts';
import { hasRunStably } from '../../../base/daemon.ts';
import type { AgentId, TaskId } from '../../../base/ids.ts';
import { currentAttempt, isEnded, type Task } from '../../../base/state.ts';
import { needsOf, type QueueNeeds } from '../../order/queues.ts';

/** Running daemons with equal requirements that may be moved for balance. */
export interface MovableDaemons {
  readonly needs: QueueNeeds;
  readonly byAgent: Map<AgentId, Set<Task>>;
}

export interface DaemonsOfType {
  /** By agent: those that it has, and those that wait for their first restart and will probably return to it. */
  readonly counts: Map<AgentId, number>;
  /** By agent: those that are not failing. Only they make an agent give one up, so that a failing daemon displaces no working one. */
  readonly working: Map<AgentId, number>;
  /** By signature. */
  readonly movable: Map<string, MovableDaemons>;
}

/** How one daemon is counted. */
interface Entry {
  readonly task: Task;
  readonly agent: AgentId;
  readonly isWorking: boolean;
  /** Only if it is movable. */
  readonly needs: QueueNeeds | undefined;
}

export class DaemonIndex {
  readonly types = new Map<string, DaemonsOfType>();
  /** The open daemons whose handler is not known to run. */
  readonly down = new Set<TaskId>();
  /** The running daemons that were not stable at their latest update. */
  readonly young = new Set<Task>();
  readonly #entries = new Map<TaskId, Entry>();

  /** Call when the daemon has changed, or has become stable. */
  update(task: Task, at: number): void {
    const { spec, status } = task;
    this.#remove(spec.id);
    if (isEnded(task) || status === 'cancelling' || status === 'awaiting_approval') return;
    if (status !== 'running') this.down.add(spec.id);
    const attempt = currentAttempt(task);
    const mayReturn = status === 'scheduled' && attempt?.end === 'failed' && task.failures <= 1;
    if (attempt === undefined || (attempt.end !== null && !mayReturn)) return;
    const isStable = hasRunStably(attempt, at);
    if (status === 'running' && !isStable) this.young.add(task);
    const isFailing = !isStable && (task.failures > 0 || task.interruptions > 1);
    const isWorking = status === 'running' && !isFailing;
    const needs = isWorking && mayRebalance(task) ? needsOf(task) : undefined;
    this.#add({ task, agent: attempt.agent, isWorking, needs });
  }

  #add(entry: Entry): void {
    const { task, agent, isWorking, needs } = entry;
    this.#entries.set(task.spec.id, entry);
    const { counts, working, movable } = getOrMake(this.types, task.spec.type, noDaemons);
    addTo(counts, agent, 1);
    if (isWorking) addTo(working, agent, 1);
    if (needs === undefined) return;
    const { byAgent } = getOrMake(movable, needs.signature, (): MovableDaemons => ({
      needs,
      byAgent: new Map(),
    }));
    getOrMake(byAgent, agent, () => new Set<Task>()).add(task);
  }

  #remove(id: TaskId): void {
    this.down.delete(id);
    const entry = this.#entries.get(id);
    if (entry === undefined) return;
    const { task, agent, isWorking, needs } = entry;
    this.#entries.delete(id);
    this.young.delete(task);
    const { counts, working, movable } = this.types.get(task.spec.type) as DaemonsOfType;
    addTo(counts, agent, -1);
    if (isWorking) addTo(working, agent, -1);
    if (counts.size === 0) this.types.delete(task.spec.type);
    if (needs === undefined) return;
    const { byAgent } = movable.get(needs.signature) as MovableDaemons;
    byAgent.get(agent)?.delete(task);
    if (byAgent.get(agent)?.size === 0) byAgent.delete(agent);
    if (byAgent.size === 0) movable.delete(needs.signature);
  }
}

export function addTo(counts: Map<AgentId, number>, agent: AgentId, change: 1 | -1): void {
  const count = (counts.get(agent) ?? 0) + change;
  if (count === 0) counts.delete(agent);
  else counts.set(agent, count);
}

function noDaemons(): DaemonsOfType {
  return { counts: new Map(), working: new Map(), movable: new Map() };
}

function mayRebalance({ spec, daemon: state }: Task): boolean {
  const { daemon, agent } = spec.options ?? {};
  const staysPut = typeof daemon === 'object' && daemon.rebalance === false;
  return !staysPut && agent === undefined && state?.move === undefined;
}
