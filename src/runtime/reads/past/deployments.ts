/**
 * Finds deployments in the ledger. Agents announce their versions in heartbeats, so the ledger shows a version only when a task is
 * assigned. A deployment is the first task of a process whose version of the type differs from that of the process that joined before
 * it. So old and new agents that work side by side make one mark, and a rollback makes another.
 */
import type { EventOf } from '../../../domain/base/events.ts';
import type { FleetState } from '../../../domain/base/state.ts';
import { typeOf } from '../../../domain/fleet/task-table.ts';
import { FIRST_VERSION } from '../../../domain/versions/versions.ts';
import type { LineView } from '../../../wire/views/history.ts';
import { DEPLOYED } from '../../../wire/views/landmarks.ts';

/** A change of the version that runs a task type. */
export interface Deployment {
  readonly type: string;
  readonly version: number;
  /** Above `version` for a rollback. */
  readonly previousVersion: number;
  /** The agent that took the first task with `version`. */
  readonly agent: string;
  /** The ledger entry that assigned that task. */
  readonly sequence: number;
  /** Ledger time of that entry, in Unix milliseconds. */
  readonly at: number;
}

export interface DeploymentHistory {
  /** Oldest first. */
  readonly deployments: readonly Deployment[];
  /** The ledger time before which deployments are no longer known, or null if the whole ledger is retained. */
  readonly completeSince: number | null;
}

/** The first assignment of a type to one process. */
interface FirstTask {
  readonly agent: string;
  readonly joinedAt: number;
  readonly version: number;
  readonly sequence: number;
  readonly index: number;
  readonly at: number;
}

const TYPES_MAX = 1_000;
/** Beyond this many processes of a type, those that mark no change are forgotten. */
const PROCESSES_MAX = 400;

export class Deployments {
  /** By type, then by incarnation. */
  readonly #types = new Map<string, Map<string, FirstTask>>();

  /** `state`: after the entry. Entries may come in any order. */
  add(
    {
      id,
      agent,
      version: ofHandler = FIRST_VERSION,
      agentVersion: version = ofHandler,
    }: EventOf<'task.assigned'>,
    index: number,
    state: FleetState,
  ): void {
    const [task, member] = [state.tasks.head(id), state.members.get(agent)];
    if (task === undefined || member === undefined) return;
    if (this.#types.size >= TYPES_MAX && !this.#types.has(typeOf(task))) return;
    const processes = this.#types.getOrInsertComputed(typeOf(task), () => new Map<string, FirstTask>());
    const { sequence, at } = state;
    const known = processes.get(member.incarnation);
    // A process's version is the highest that is recorded for it: an earlier format or leader may have recorded a lower one.
    if (
      known !== undefined &&
      (known.version === version ? known.sequence <= sequence : known.version > version)
    )
      return;
    processes.set(member.incarnation, { agent, joinedAt: member.joinedAt, version, sequence, index, at });
    if (processes.size <= PROCESSES_MAX) return;
    const kept = new Set(changesAmong(processes).slice(-PROCESSES_MAX / 2));
    for (const [incarnation, first] of processes) if (!kept.has(first)) processes.delete(incarnation);
  }

  /** In the ledger's order. `index`: of the assignment in its entry. */
  all(): (Deployment & { readonly index: number })[] {
    return [...this.#types]
      .flatMap(([type, processes]) =>
        changesAmong(processes).flatMap(({ joinedAt: _, ...first }, place, changes) => {
          const previousVersion = changes[place - 1]?.version;
          return previousVersion === undefined ? [] : { type, previousVersion, ...first };
        }),
      )
      .sort((a, b) => a.sequence - b.sequence || a.index - b.index);
  }
}

export function deploymentLine({
  type,
  version,
  previousVersion,
  agent,
  sequence,
  at,
}: Deployment): LineView {
  const text = version > previousVersion ? `${type} v${version} deployed` : `${type} back on v${version}`;
  const detail = `${agent} took its first task with version ${version}; earlier agents had version ${previousVersion}`;
  return { sequence, at, kind: DEPLOYED, tone: 'good', text, detail, about: { kind: 'agent', id: agent } };
}

/** For each series of processes that joined with the same version: the earliest of their first tasks. */
function changesAmong(processes: ReadonlyMap<string, FirstTask>): FirstTask[] {
  const changes: FirstTask[] = [];
  for (const each of [...processes.values()].sort(
    (a, b) => a.joinedAt - b.joinedAt || a.version - b.version,
  )) {
    const last = changes.at(-1);
    if (last?.version !== each.version) changes.push(each);
    else if (each.sequence < last.sequence) changes[changes.length - 1] = each;
  }
  return changes;
}
