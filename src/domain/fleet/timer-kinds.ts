/** The timers of the leader's index. */
import type { EndedQueue } from '../base/ended-tasks.ts';
import type { AgentId, TaskId } from '../base/ids.ts';

export type Timer =
  | { readonly kind: 'task.due'; readonly at: number; readonly id: TaskId }
  | { readonly kind: 'task.timeout'; readonly at: number; readonly id: TaskId; readonly attempt: number }
  | { readonly kind: 'task.hungRetry'; readonly at: number; readonly id: TaskId }
  | { readonly kind: 'task.expiry'; readonly at: number; readonly id: TaskId }
  | { readonly kind: 'task.drop'; readonly at: number; readonly id: TaskId }
  | { readonly kind: 'member.forget'; readonly at: number; readonly id: AgentId }
  | { readonly kind: 'feature'; readonly at: number; readonly source: string; readonly id: string }
  | { readonly kind: 'tasks.drop'; readonly at: number; readonly queue: EndedQueue }
  | { readonly kind: 'proposals.drop'; readonly at: number };
