/**
 * The admin commands that act on one agent or on a class of work. Each row defines the HTTP routes and the CLI command of the
 * operation with its name. Repeating a command succeeds and changes nothing.
 */

export interface AdminCommand {
  /** Help text for the command and the routes. */
  readonly does: string;
  /** The confirmation text that follows the name. */
  readonly done: string;
  /** The resulting state as one word, for programs. */
  readonly state: string;
  readonly example: string;
  readonly routes: readonly AdminRoute[];
}

export interface AdminRoute {
  readonly method: 'POST' | 'PUT' | 'DELETE';
  /** Relative to `/coordination`. Its parameter is the agent id or pause name. */
  readonly path: string;
  readonly operationId: string;
}

export const adminCommands = {
  pause: {
    does: 'stop assigning tasks of a type, capability or group, or all tasks, or stop a schedule; running tasks continue',
    done: 'is paused',
    state: 'paused',
    example: "pause type:scan --reason 'a new rule set'",
    routes: [{ method: 'PUT', path: 'pauses/:name', operationId: 'pauseWork' }],
  },
  drain: {
    does: 'stop assigning tasks to an agent; its tasks finish, but its daemons stop at once, and wait for a free slot on another agent',
    done: 'is draining',
    state: 'draining',
    example: 'drain agent_3',
    routes: [{ method: 'POST', path: 'agents/:agent_id/drain', operationId: 'drainAgent' }],
  },
  retire: {
    does: 'after a rollback, assign an agent only the tasks that need its version or have diverged elsewhere; with `source:NAME`, stop a source from waiting for its newer definition',
    done: 'is retired',
    state: 'retired',
    example: "retire agent_3 --reason 'rolled back'",
    routes: [{ method: 'POST', path: 'agents/:agent_id/retire', operationId: 'retireAgent' }],
  },
  resume: {
    does: 'resume paused work, or a drained or retired agent',
    done: 'is resumed',
    state: 'alive',
    example: 'resume type:scan',
    routes: [
      { method: 'POST', path: 'agents/:agent_id/resume', operationId: 'resumeAgent' },
      { method: 'DELETE', path: 'pauses/:name', operationId: 'resumeWork' },
    ],
  },
  remove: {
    does: 'remove an agent immediately (its tasks are reassigned and its process exits), or a type that no agent has any more',
    done: 'is removed',
    state: 'removed',
    example: 'remove agent_3',
    routes: [{ method: 'DELETE', path: 'agents/:agent_id', operationId: 'removeAgent' }],
  },
} as const satisfies Record<string, AdminCommand>;

export type AdminCommandName = keyof typeof adminCommands;
export const adminCommandNames = Object.keys(adminCommands) as AdminCommandName[];

/** The commands with a subject of their own. `retire` shares that of `drain`, so that existing NATS permissions cover it. */
export const adminSubjects = adminCommandNames.filter((name) => name !== 'retire');

/** The fields that tell a command from the owner of its subject. */
export function markOf(command: AdminCommandName): { readonly retire?: true } {
  return command === 'retire' ? { retire: true } : {};
}
