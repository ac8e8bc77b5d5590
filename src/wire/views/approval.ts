/** What a person must see before approving a task. The command and the MCP server both show it. */
import { isRecord } from '../../domain/base/fields.ts';
import type { ProposalView } from './views.ts';

export interface GatedTask {
  readonly id: string;
  readonly type: string;
  readonly target: string | null;
  readonly payload: unknown;
  /** The authenticated sender, or `client` if there was none. An old stored vote may have its leader's id instead. */
  readonly submitter: string;
}

/** The task that waits for the proposal, or null. Only the leader sets `task`, so look-alike data cannot imitate an approval. */
export function gatedTaskOf({ task, data, proposer }: ProposalView): GatedTask | null {
  if (task === null || !isRecord(data)) return null;
  const { type, target, payload = null } = data;
  return {
    id: task,
    type: String(type),
    target: typeof target === 'string' ? target : null,
    payload,
    submitter: proposer,
  };
}
