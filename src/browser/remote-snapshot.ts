/** Turns what the server tells of an instance into the snapshot that a page reads. */
import type { AnyStateMachine, ContextFrom, OutputFrom, TagsFrom } from 'xstate';
import type { StateOf, StateValueOf } from '../lib/state-paths.ts';
import { RemoteError } from './connection.ts';

export interface RemoteSnapshot<Machine extends AnyStateMachine = AnyStateMachine> {
  /** The state value. Undefined until the first snapshot arrives. */
  readonly value: StateValueOf<Machine> | undefined;
  /** The fields of the context that the token grants, as JSON. Empty until the first snapshot arrives. */
  readonly context: Partial<ContextFrom<Machine>>;
  /** As in XState: `done` in a final state, `stopped` if it was cancelled, and `error` while it is failed, when `useSelector` throws. */
  readonly status: 'active' | 'done' | 'error' | 'stopped';
  /** The machine's output, if the status is `done`. */
  readonly output: OutputFrom<Machine> | undefined;
  /** Set while the instance is failed, or while the connection cannot be made. */
  readonly error: RemoteError | undefined;
  /** The tags of the active states. */
  readonly tags: ReadonlySet<string>;
  /** `closed`: the instance has ended, or the server has refused the subscription permanently. */
  readonly connection: 'connecting' | 'open' | 'closed';
  /** Whether it is in this state, or inside it. */
  matches(state: StateOf<Machine>): boolean;
  /** Whether an active state has this tag. */
  hasTag(tag: TagsFrom<Machine>): boolean;
}

/** What the server has told of the instance. */
export interface ServerSnapshot {
  readonly task_id?: string;
  readonly status?: string;
  readonly value?: unknown;
  readonly context?: object | null;
  readonly tags?: readonly string[];
  readonly output?: unknown;
  readonly sequence?: number;
}

export type ConnectionStatus = Pick<RemoteSnapshot, 'connection' | 'error'>;

const statuses: Readonly<Record<string, RemoteSnapshot['status']>> = {
  completed: 'done',
  cancelled: 'stopped',
  failed: 'error',
};

export function hasEnded({ status }: ServerSnapshot): boolean {
  return status === 'completed' || status === 'cancelled';
}

export function snapshotOf(
  { status: stored = '', value, context, tags = [], output }: ServerSnapshot,
  link: ConnectionStatus,
): RemoteSnapshot {
  const status = statuses[stored] ?? 'active';
  const error = status === 'error' ? new RemoteError('ALREADY_ENDED', 'the instance has failed') : link.error;
  return {
    connection: link.connection,
    value,
    context: context ?? {},
    status,
    output: status === 'done' ? output : undefined,
    error,
    tags: new Set(tags),
    matches: (state) => isWithin(value, state),
    hasTag: (tag: string) => tags.includes(tag),
  } as RemoteSnapshot;
}

/** Equal for snapshots that a page cannot tell apart. */
export function textOf(snapshot: RemoteSnapshot): string {
  return JSON.stringify([snapshot, [...snapshot.tags], snapshot.error?.message]);
}

/** XState's `matchesState`, which would make every page load XState. */
function isWithin(value: unknown, state: unknown): boolean {
  const active = (typeof value === 'string' ? { [value]: {} } : (value ?? {})) as Record<string, unknown>;
  const has = (key: string, below: unknown): boolean =>
    Object.hasOwn(active, key) && isWithin(active[key], below);
  if (typeof state !== 'string') return Object.entries(state ?? {}).every(([key, below]) => has(key, below));
  // A backslash escapes a dot in a state's name.
  const [, key = '', below] = /^((?:\\.|[^.])*)(?:\.(.*))?$/s.exec(state) ?? [];
  return has(key.replaceAll(/\\(.)/g, '$1'), below);
}
