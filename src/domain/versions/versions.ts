/** Versions of the code of task types: what agents announce, what tasks store, and what clients ask for. */
import type { AgentId, Incarnation } from '../base/ids.ts';

/** The version of a type that names none. */
export const FIRST_VERSION = 1;
export const VERSION_MAX = Number.MAX_SAFE_INTEGER;
/** Of one type in one process. */
export const HANDLERS_MAX = 16;

export interface TypeVersion {
  readonly type: string;
  /**
   * Of several handlers, the lowest. A leader that does not know `higher` records this version for every task that it assigns, so
   * it cannot move a begun task to a newer handler.
   */
  readonly version: number;
  /** The versions of the agent's other handlers for this type. */
  readonly higher?: readonly number[];
  /** Of a statechart: tells apart different code that has one version. */
  readonly digest?: string;
}

/** An agent's code for each task type. A type that is not listed has the first version. */
export type TypeVersions = readonly TypeVersion[];

/** `none`: the agent's heartbeats name no versions. */
export type AnnouncedVersions = TypeVersions | 'none';

/** The versions that a member announced, or null before the first heartbeat of its process. */
export type VersionsOf = (member: {
  readonly id: AgentId;
  readonly incarnation: Incarnation;
}) => AnnouncedVersions | null;

const onlyFirst: readonly number[] = [FIRST_VERSION];

/** The versions of an agent's handlers for this type. */
export function handlerVersionsIn(
  versions: AnnouncedVersions | null | undefined,
  type: string,
): readonly number[] {
  const found = versions === 'none' ? undefined : versions?.find((each) => each.type === type);
  return found === undefined ? onlyFirst : [found.version, ...(found.higher ?? [])];
}

/** An agent's highest version of this type, which decides the tasks that it may take. */
export function versionIn(versions: AnnouncedVersions | null | undefined, type: string): number {
  const available = handlerVersionsIn(versions, type);
  return available === onlyFirst ? FIRST_VERSION : Math.max(...available);
}

/**
 * Which of a process's handlers runs a task. `ran` is the highest version that has run the task, or null if it has not begun. A begun
 * task gets the lowest handler that is not below `ran`, and any other task gets the highest. Undefined if all handlers are too low.
 */
export function chooseVersion(available: readonly number[], ran: number | null): number | undefined {
  let chosen: number | undefined;
  for (const version of available)
    if (ran === null) chosen = Math.max(chosen ?? version, version);
    else if (version >= ran) chosen = Math.min(chosen ?? version, version);
  return chosen;
}

/** Equal for agents that run the same code for this type, as far as they tell. */
export function codeIn(versions: AnnouncedVersions | undefined, type: string): string {
  if (versions === undefined || versions === 'none') return '';
  return `${versionIn(versions, type)}:${versions.find((each) => each.type === type)?.digest ?? ''}`;
}

/** Equal for equal announcements. */
export function versionsKeyOf(versions: AnnouncedVersions | undefined): string {
  if (versions === undefined || versions === 'none') return versions ?? '*';
  return versions
    .map(({ type, version, higher = [], digest = '' }) => `${type}:${[version, ...higher].join()}:${digest}`)
    .join(' ');
}

/** What a task stores. Replaced, never changed in place. */
export interface TaskVersions {
  /** The version that first ran the task, or null if the next attempt begins it. */
  readonly start: number | null;
  /** The highest version that has run it. */
  readonly ran: number;
  /** `ran` before the latest attempt. It applies again if that attempt did not know the stored state. */
  readonly ranBefore: number;
  /** The version to which an operator has lowered it, or null. */
  readonly loweredTo: number | null;
  /** Until its first attempt: another task has started it for a version above the first, so a retired agent may begin it. */
  readonly isFromTask?: true;
  /** Kept from a lowering until the task does more than wait. A higher version gets this `start` back. */
  readonly beforeRollback?: { readonly start: number; readonly ran: number };
}

/** The fields with which the options of a task, or a message, ask for a version. See `TaskOptionValues`. */
export interface VersionFields {
  readonly minVersion?: number;
  readonly machineVersion?: number;
}

/** An explicit `minVersion` overrides the version of a machine. */
export function askedVersion(fields: VersionFields | undefined): number {
  return fields?.minVersion ?? fields?.machineVersion ?? FIRST_VERSION;
}

/** In an agent's table of handlers, the lowest version of a type is under the type's name, and each higher one under this key. */
export function higherHandlerKey(type: string, version: number): string {
  return `${type} v${version}`;
}
