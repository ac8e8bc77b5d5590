/** The messages that a cancelled task waits for in its cleanup. They still reach it by its name, although another task waits for that. */
import { introducedIn } from '../../migrations/old-formats.ts';
import { formatFor } from '../base/format-table.ts';
import type { FleetState, Task } from '../base/state.ts';
import type { UnlistedReceives } from './lifetime-model.ts';
import { isOpenWait } from './rival-waits.ts';
import { hasUnlistedWaits, typedWaitsOf, type TypedWait } from './stored-waits.ts';
import type { WorkflowState } from './workflow-state.ts';

/**
 * Whether the task is in a wait that began after its cancellation, and names this type. `unknown` if its suspension has told neither the
 * types of all such waits nor the types that wake it.
 */
export function cleanupAwaits({ durable }: Task, type: string): boolean | 'unknown' {
  if (durable?.cleanup === undefined) return false;
  const isOpen = (name: string): boolean => durable.saved.get(name)?.journal?.order === undefined;
  const { at, waits = waitsSince(durable, at), unlisted = unlistedSince(durable, at) } = durable.cleanup;
  if (waits.some(({ name, types }) => types.includes(type) && isOpen(name))) return true;
  if (unlisted?.names.some(isOpen) !== true) return false;
  return unlisted.types === 'any' ? 'unknown' : unlisted.types.includes(type);
}

/** Call when the task has suspended. The waits are copied, because a task loses them when it wakes, and its records when it goes cold. */
export function noteCleanupWaits({ format }: FleetState, durable: WorkflowState): void {
  if (durable.cleanup === undefined || format < introducedIn.cleanupWaits) return;
  const { unlisted: _, ...cleanup } = durable.cleanup;
  const waits = waitsSince(durable, cleanup.at);
  const unlisted = format < formatFor.openWaits ? undefined : unlistedSince(durable, cleanup.at);
  durable.cleanup = {
    ...cleanup,
    ...((waits.length > 0 || cleanup.waits !== undefined) && { waits }),
    ...(unlisted && { unlisted }),
  };
}

function waitsSince(durable: WorkflowState, at: number): TypedWait[] {
  return typedWaitsOf(durable).filter(({ name }) => (durable.saved.get(name)?.at ?? 0) >= at);
}

function unlistedSince(durable: WorkflowState, at: number): UnlistedReceives | undefined {
  if (!hasUnlistedWaits(durable)) return undefined;
  const listed = new Set(durable.waits?.map(({ name }) => name));
  const names = durable.saved
    .values()
    .filter((each) => each.kind === 'receive' && each.at >= at && isOpenWait(each) && !listed.has(each.name))
    .map(({ name }) => name)
    .toArray();
  return names.length === 0 ? undefined : { names, types: durable.wake?.messages ?? 'any' };
}
