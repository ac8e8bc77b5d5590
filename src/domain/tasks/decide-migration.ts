/**
 * Brings idle actors and instances up to date. The leader only wakes them: an attempt without a message loads the state, which runs
 * `migrate`, and stores it with its index.
 */
import { accepted, refused, type DecisionContext, type Refusal, type Verdict } from '../base/decision.ts';
import { formatFor } from '../base/format-table.ts';
import type { TaskId } from '../base/ids.ts';
import type { FleetState, Task } from '../base/state.ts';
import { kindOf } from '../base/task-kind.ts';
import { wakingLimitOf } from '../capacity/waking-limits.ts';
import { requireFormat } from '../formats/format.ts';
import { currentAnnouncement } from '../types/known-types.ts';
import { neededVersion } from '../versions/task-versions.ts';
import { isInCall } from '../workflows/call-cycles.ts';
import { isDiverged } from '../workflows/workflow-state.ts';

/** Why the type cannot be migrated now, or null. An older agent would take woken instances, and leave them as they are. */
export function refusalOfMigration(state: FleetState, type: string): Refusal | null {
  const current = currentAnnouncement(state, type);
  if (current === undefined) return refused('NOT_FOUND', `no agent has announced the type ${type}`);
  const { kind, version } = current.definition;
  if (kind !== 'actor' && kind !== 'machine')
    return refused('INVALID', `the type ${type} is neither an actor nor a machine`);
  if (current.inService === 0) return refused('CONFLICT', `no agent in service has the type ${type}`);
  const older = state.types.get(type)?.announcements.find((each) => each.definition.version < version);
  if (older === undefined) return null;
  return refused(
    'CONFLICT',
    `an agent still has version ${older.definition.version} of ${type}; migrate when all have only version ${version}`,
  );
}

export interface MigrationBatch {
  readonly woken: TaskId[];
  /** How many of the candidates it has dealt with. */
  readonly passed: number;
}

/** Wakes those of the candidates that are idle. The fleet's trouble ends the batch early, or refuses it. */
export function decideMigration(
  context: DecisionContext,
  type: string,
  candidates: readonly TaskId[],
): Verdict<MigrationBatch> {
  const { state } = context;
  const obstacle = refusalOfMigration(state, type) ?? requireFormat(context, formatFor.migrations, 'migrate');
  if (obstacle !== null) return obstacle;
  const version = currentAnnouncement(state, type)?.definition.version ?? 0;
  const woken: TaskId[] = [];
  for (const [passed, id] of candidates.entries()) {
    const task = state.tasks.get(id);
    if (task === undefined || !isIdleInstance(state, task) || neededVersion(task) > version) continue;
    const limit =
      context.refusalOfNew?.() ??
      (task.cold === undefined ? null : wakingLimitOf(context, task, context.idleBacklog?.()));
    if (limit !== null) return passed === 0 ? refused('LIMIT_REACHED', limit) : accepted({ woken, passed });
    context.emit({ type: 'task.woken', id, cause: 'migration' });
    woken.push(id);
  }
  return accepted({ woken, passed: candidates.length });
}

/** An actor in a call would replay its method. It is migrated when that call ends. */
function isIdleInstance(state: FleetState, task: Task): boolean {
  const kind = kindOf(task);
  if ((kind !== 'actor' && kind !== 'machine') || task.status !== 'suspended' || task.attempt === 0)
    return false;
  return !isInCall(task) && !isDiverged(task) && !state.waking.has(task.spec.id);
}

/** What has become of a task that was woken for a migration. */
export function migrationOf(task: Task | undefined): 'open' | 'failed' | 'over' {
  if (task === undefined) return 'over';
  if (isDiverged(task)) return 'failed';
  if (task.durable?.idleSince === undefined) return 'over';
  if (task.status === 'failed' || task.status === 'scheduled') return 'failed';
  return task.endedAt === null ? 'open' : 'over';
}
