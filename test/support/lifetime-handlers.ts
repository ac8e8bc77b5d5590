/** Handlers that continue and clean up, for tests of what people see of that. */
import type { Handler } from '../../src/index.ts';
import { workflowOf } from '../../src/runtime/agent/workflows/workflow-attempt.ts';

export const lifetimeHandlers: Record<string, Handler> = {
  /** Continues until its payload is 0. */
  countdown: ({ payload }, context) => {
    if (payload === 0) return 'liftoff';
    workflowOf(context).completeWith({ successor: { payload: Number(payload) - 1 } });
    return null;
  },
  /** Its cleanup never ends. */
  rent: (_task, context) => workflowOf(context).suspend({ cleanupMs: 3_600_000 }, { messages: [] }),
};
