/** The kinds of task that agents announce with their types. */
import type { EventOf } from '../base/events.ts';
import type { FleetState, Member, Task } from '../base/state.ts';
import type { TaskKind } from '../base/statuses.ts';
import { certainKindOf } from '../base/task-kind.ts';
import type { TypeKind } from './announced-type.ts';
import { announcedBy, currentAnnouncement } from './known-types.ts';

/** A bare handler may be of any kind, and the task of a source is of none. */
const kindsOfTasks = {
  task: 'plain',
  workflow: 'workflow',
  actor: 'actor',
  machine: 'machine',
  source: undefined,
  handler: undefined,
} as const satisfies Record<TypeKind, TaskKind | undefined>;

/** Undefined for a bare handler, and for a type that no agent has announced. */
export function kindOfType(state: FleetState, type: string): TaskKind | undefined {
  return kindsOfTasks[currentAnnouncement(state, type)?.definition.kind ?? 'handler'];
}

/** Also knows a task that no agent has had yet. Undefined if only a guess is left. */
export function knownKindOf(state: FleetState, task: Task): TaskKind | undefined {
  return certainKindOf(task) ?? kindOfType(state, task.spec.type);
}

/** Stores the kind that the task's agent has announced. It follows from the state, so the event does not carry it. */
export function noteKind(
  state: FleetState,
  task: Task,
  member: Member,
  event: EventOf<'task.assigned'>,
): void {
  const announced = announcedBy(state, member, task.spec.type);
  // An agent announces only its highest handler of a type.
  if (announced === undefined || event.agentVersion !== undefined) return;
  const kind = kindsOfTasks[announced.kind];
  // Most tasks are plain and have no durable state. They need no field to say so.
  const stored = kind === 'plain' && task.durable === undefined ? undefined : kind;
  if (task.kind !== stored) task.kind = stored;
}
