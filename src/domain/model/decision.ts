/**
 * The frame of every decision. A `decide…` function reads the state, refuses before it has emitted anything, or
 * emits events, which are applied at once, so that its next line sees their effect. All events of one call stand
 * in one entry (I2). Time, chance and soft state come in through the context; the outcome is in the events.
 */
import type { Asked, LedgerEvent } from './events.ts';
import { problem, type ErrorCode, type FieldProblem, type Problem } from './errors.ts';
import type { AgentId, TaskId } from './ids.ts';
import type { Settings } from '../settings/settings.ts';
import type { FleetState, Member } from './state.ts';

export interface DecisionContext {
  readonly state: FleetState;
  readonly settings: Settings;
  /** Ledger time of the entry that these events will stand in. */
  readonly at: number;
  /** A number in [0, 1), for jitter. */
  chance(): number;
  /** Last reported health of a member, 0–1. */
  healthOf(id: AgentId): number;
  emit(event: LedgerEvent): void;
  /** Who asks for it, and why. Default: nobody knows, or the fleet itself. */
  readonly asked?: Asked;
  /** By how much the request, once it is an entry, may be longer than the broker takes. Default: it is not. */
  readonly excessBytes?: number;
  /** Why nothing new is taken now, though repeats are answered; null: it is. Default: it is. */
  refusalOfNew?(): string | null;
  /** Whether this agent, which has the task, is known to have accepted it. Default: only what the ledger says is known. */
  isAccepted?(agent: AgentId, task: TaskId): boolean;
  /** The highest ledger format in the member's last heartbeat, or null if none has arrived. Default: null. */
  readonly announcedFormat?: (member: Member) => number | null;
  /** Whether a client waits for the outcome of this task and has not been sent it. Default: none does. */
  readonly isAwaited?: (id: TaskId) => boolean;
  /** What comes next is a decision of its own: it may stand in another entry. `bytes`: more than its events say. */
  mayBreak?(bytes?: number): void;
}

export interface Refusal {
  readonly kind: 'refused';
  readonly problem: Problem;
}

export type Verdict<T> = { readonly kind: 'accepted'; readonly value: T } | Refusal;

export function accepted<T>(value: T): Verdict<T> {
  return { kind: 'accepted', value };
}

export function refused(code: ErrorCode, message: string, fields?: readonly FieldProblem[]): Refusal {
  return { kind: 'refused', problem: problem(code, message, fields) };
}

/** Why nothing more can be kept now; null: it can. */
export function bytesLimitOf({ state, settings }: DecisionContext): string | null {
  const { keptBytesMax } = settings;
  if (state.bytes.kept < keptBytesMax) return null;
  return `the fleet keeps ${keptBytesMax} bytes of tasks, proposals and keys`;
}
