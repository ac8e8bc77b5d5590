/** The history of an instance of a statechart: one item of the task's `history` log for each move. */
import type { ErrorCause } from '../base/events.ts';
import { given } from '../base/fields.ts';
import { introducedIn } from '../../migrations/old-formats.ts';
import type { FleetState, Task } from '../base/state.ts';
import {
  isLargeValue,
  type JsonText,
  type NoValue,
  type StoredValue,
  type Stub,
} from '../base/stored-value.ts';
import { appendToLog } from '../values/logs.ts';
import { areSameStates } from './runs.ts';
import { traceOf, type CallTrace } from './call-traces.ts';
import type { StoredMessage, WorkflowState } from './workflow-state.ts';
import type { InstanceMove, MoveKind } from './workflows-model.ts';

/** States that an instance lists as visited. */
const VISITED_MAX = 1_000;

interface Details extends Pick<InstanceMove, 'isIgnored' | 'bytes' | 'isWrapped' | 'changed'>, CallTrace {
  readonly error?: ErrorCause;
  /** Only of an actor: the number of the call. */
  readonly call?: number;
  /** The JSON text of the call's `as`, if its actor keeps that. */
  readonly as?: string;
}

/** `to` is null if it equals `from`. */
type Head = readonly [
  at: number,
  kind: MoveKind,
  type: string,
  from: readonly string[],
  to: readonly string[] | null,
  details?: Details,
];

/** An item is its head as JSON, a line break, and the JSON text of its data, which is not parsed when it is stored. */
export function partsOfItem(item: string): { readonly head: Head; readonly data: string } {
  const cut = item.indexOf('\n');
  return { head: JSON.parse(item.slice(0, cut)) as Head, data: item.slice(cut + 1) };
}

/** Whether the item's move has changed the states or the index. */
export function isTransition(item: string): boolean {
  const [, , , from, to, details] = partsOfItem(item).head;
  return details?.changed !== undefined || (to !== null && !areSameStates(from, to));
}

/** Call before the messages are removed and the states are replaced. */
export function appendMoves(
  state: FleetState,
  task: Task,
  moves: readonly InstanceMove[],
  isActor: boolean,
): void {
  const hasCalls = isActor && state.format >= introducedIn.callCounts;
  const traced = isActor && state.format >= introducedIn.callTraces ? task.durable : undefined;
  let states = task.durable?.states ?? [];
  for (const move of moves) {
    const message = task.durable?.mailbox.get(move.message ?? 0);
    const { kind = 'event', at = message?.at ?? state.at, from = states, to = null } = move;
    const type = move.type ?? (message?.kind === 'sent' ? message.type : null) ?? '';
    const stored = message === undefined ? move.data : dataOf(message);
    const call = hasCalls && message?.kind === 'sent' ? message.number : undefined;
    const details = detailsOf(move, message, fullSizeOf(stored) ?? move.bytes, call);
    if (details !== null && traced !== undefined && message?.kind === 'sent')
      Object.assign(
        details,
        traceOf(traced, message, move.lastSteps),
        move.keepsCaller && { as: message.as },
      );
    const head: Head = details === null ? [at, kind, type, from, to] : [at, kind, type, from, to, details];
    appendToLog(state, task, 'history', `${JSON.stringify(head)}\n${keptTextOf(stored)}`);
    states = to ?? from;
  }
}

function dataOf(message: StoredMessage): StoredValue | NoValue {
  if (message.kind === 'sent') return message.data;
  if (message.kind === 'vote') return JSON.stringify({ id: message.id, status: message.status });
  return message.kind === 'child' && message.status === 'completed' ? message.result : undefined;
}

/** What an item keeps of its data. */
function keptTextOf(stored: StoredValue | NoValue): string {
  if (typeof stored === 'string') return stored;
  if (isLargeValue(stored)) return stored.preview;
  stored satisfies Stub | NoValue;
  return 'null';
}

/** The size of the whole text, if an item keeps only its start. */
function fullSizeOf(stored: StoredValue | NoValue): number | undefined {
  if (isLargeValue(stored)) return stored.bytes;
  stored satisfies JsonText | Stub | NoValue;
  return undefined;
}

function detailsOf(
  move: InstanceMove,
  message: StoredMessage | undefined,
  bytes: number | undefined,
  call: number | undefined,
): Details | null {
  const { isIgnored, isWrapped, changed } = move;
  const cause: ErrorCause | undefined = message?.kind === 'child' ? message.error : undefined;
  if ((isIgnored ?? isWrapped ?? bytes ?? cause ?? move.error ?? call ?? changed) === undefined) return null;
  const text = move.error ?? cause?.message;
  const error =
    text === undefined ? undefined : { message: text, ...given({ name: cause?.name, code: cause?.code }) };
  const details = given({ isIgnored, isWrapped, bytes, error, call });
  return changed === undefined ? details : { ...details, changed };
}

export function noteVisits(durable: WorkflowState, moves: readonly InstanceMove[]): void {
  for (const { from, to } of moves) {
    if ((from ?? to) === undefined) continue;
    for (const path of from ?? []) visit(durable, path);
    for (const path of to ?? []) visit(durable, path);
  }
}

function visit(durable: WorkflowState, path: string): void {
  const { visited = [] } = durable;
  if (visited.length < VISITED_MAX && !visited.includes(path)) durable.visited = [...visited, path];
}
