/**
 * The options of a task. A field of `TaskOptionValues` and its row are the whole definition: the SDK's types, the NATS and HTTP
 * schemas, the ledger, snapshots, key digests, the task view, the flags of `submit`, the MCP tool and the console follow from them.
 */
import { VERSION_MAX } from '../versions/versions.ts';
import type { ValueKindOf } from './option-kinds.ts';
import { AMOUNT_MAX, GROUP_LENGTH_MAX, GROUP_PATTERN, RESERVED_KIND_PATTERN } from '../limits/scope-names.ts';
import { NAME_LENGTH_MAX } from '../base/workflow-bounds.ts';
import { MARKS_LENGTH_MAX } from '../base/actor-tasks.ts';
import type { CarriedInput } from '../base/carried.ts';
import type { DaemonOption } from '../base/daemon.ts';

export interface TaskOptionValues {
  /** From 1 to 10. Tasks with 10 run first. Default 5. */
  readonly priority?: number | undefined;
  /** Only agents with all of these capabilities get the task. Default none. */
  readonly requiredCapabilities?: readonly string[] | undefined;
  /** Free text, such as the address that the task concerns. The `text` filter searches it. Default none. */
  readonly target?: string | undefined;
  /**
   * Maximum number of retries after failed attempts. Default: this client's `settings.maxRetries`, else the leader's (3). If you set no
   * count, retries continue for an hour in two cases: the error shows that a service is down, or another task has started this one.
   */
  readonly maxRetries?: number | undefined;
  /** An attempt that runs longer is aborted and counts as failed. Default: no limit. */
  readonly runTimeoutMs?: number | undefined;
  /** Delay before the task may run, up to a year. Zero or less means now. Default 0. */
  readonly delayMs?: number | undefined;
  /**
   * Instead of `delayMs`, the time from which the task may run: a `Date`, ISO 8601 text (UTC unless it has an offset) or a Unix
   * time. A past time means now. Default: now.
   */
  readonly runAt?: { getTime(): number } | number | string | undefined;
  /**
   * A deadline, counted from the submission, at which the task fails with `EXPIRED`. A running workflow then stops as if it were
   * cancelled. A plain task may finish its running attempt, but is not retried. An actor that has a state never expires. Default: no
   * deadline.
   */
  readonly expiresMs?: number | undefined;
  /**
   * The backoff before a retry doubles from `firstMs` up to `maxMs`. Jitter shortens it by up to half. Default: the settings
   * `retryBackoffMs` (0.5 s) and `retryBackoffMsMax` (60 s, or `firstMs` if that is longer).
   */
  readonly backoff?:
    | { readonly firstMs?: number | undefined; readonly maxMs?: number | undefined }
    | undefined;
  /** Id of the only agent that may run the task. The task waits while that agent is away. Default: any agent. */
  readonly agent?: string | undefined;
  /**
   * The task runs until it returns, is cancelled or replaced, or throws `DoNotRetry`. It restarts after any other error, or if its agent
   * dies. It may be moved to balance the load, unless you set `rebalance: false`. With `progressTimeoutMs`, an attempt fails when it has
   * not called `progress` for that long. Default false.
   */
  readonly daemon?: DaemonOption | undefined;
  /**
   * Submitting the same task with the same key returns the first task while it is open, and for three days after it ends. `delayMs` and
   * `runAt` may differ between the submissions.
   */
  readonly idempotencyKey?: string | undefined;
  /**
   * The task's group as `KIND:NAME`, such as `tenant:acme`. Groups take turns at equal priority, and can be limited, paused and
   * filtered. The kinds `type`, `capability` and `schedule` are reserved. Default none.
   */
  readonly group?: string | undefined;
  /**
   * Up to ten tags by which filters find the task, such as `customer:42`. Its children inherit them, and its handler can add more with
   * `tag`. They do not affect scheduling. Default none.
   */
  readonly tags?: readonly string[] | undefined;
  /**
   * How many units of a rate limit (`starts`) each attempt uses, such as a model's tokens. A task that costs more than the limit fails.
   * Default 1.
   */
  readonly cost?: number | undefined;
  /**
   * A name that is unique among the open tasks of the type. A second submit with this name returns the existing task. If that task is
   * being cancelled, the new one is queued behind it. A failed task keeps its name until it is retried, dropped or replaced. `fleet.named`
   * finds the task. Default none.
   */
  readonly name?: string | undefined;
  /**
   * Decides what a submit does after the task of this `name` has ended. With true, it returns that task, for 30 days. With false, it
   * starts a new task. By default it starts a new task too, but throws `ALREADY_ENDED` if it repeats the payload of a completed workflow
   * or machine.
   */
  readonly once?: boolean | undefined;
  /**
   * Replaces the open task of this `name`. The old task is cancelled if it has not begun or is a daemon. Otherwise the new task waits
   * until the old one has ended. With `delayMs` this is a debounce. Default false.
   */
  readonly replaces?: boolean | undefined;
  /** The maximum wait of a debounce with `replaces`, counted from the first submit of the series. Default: no bound. */
  readonly maxDelayMs?: number | undefined;
  /**
   * The lowest version of its type that may run the task. An agent that announces no versions may run it too. Default: the `version` of
   * `defineTask`, else 1.
   */
  readonly minVersion?: number | undefined;
  /**
   * Internal: `defineMachine` sets it, and programs use `minVersion`, which overrides it. Default 1.
   */
  readonly machineVersion?: number | undefined;
  /** Internal: `defineMachine` sets it, and programs leave it out. It says where the payload stands for values that JSON lacks. Default none. */
  readonly inputMarks?: string | undefined;
  /** Set by a type with `values: 'exact'`. The task goes only to agents that support exact values. Default none. */
  readonly values?: 'exact' | undefined;
  /** For a machine: the payload is not its input, but the persisted snapshot from which it continues. Default false. */
  readonly fromSnapshot?: boolean | undefined;
  /** Deletes the task this long after its end, but not within 5 s. It can only shorten the fleet's retention, which is the default. */
  readonly keepMs?: number | undefined;
  /** Whether the events that a machine's instance processes are stored as its history. Default true. */
  readonly keepHistory?: boolean | undefined;
  /** Whether the task's output and logs are stored. Default: only those of workflows, instances and named tasks. */
  readonly keepOutput?: boolean | undefined;
  /** The task's trace, as a W3C Trace Context `traceparent`. Default: the active trace, if this client has `openTelemetry`. */
  readonly traceparent?: string | undefined;
  /** The W3C `tracestate` that accompanies `traceparent`. Default: that of the active trace. */
  readonly tracestate?: string | undefined;
  /**
   * Context to propagate, such as a tenant: at most 2 KiB of strings. The handler reads it as `task.carried`, and the task's children and
   * messages inherit it. It is merged with the context of the client or the parent. Default none.
   */
  readonly carried?: CarriedInput | undefined;
  /** Further headers of the task's trace, which are propagated like `carried`. Default: those of the active trace. */
  readonly propagated?: CarriedInput | undefined;
}

export const DEFAULT_PRIORITY = 5;

/** W3C Trace Context: version, trace, parent and flags. */
export const TRACEPARENT_PATTERN = '^[0-9a-f]{2}-[0-9a-f]{32}-[0-9a-f]{16}-[0-9a-f]{2}$';
/** The length that W3C Trace Context asks every system to propagate. */
export const TRACESTATE_LENGTH_MAX = 512;

export const taskOptions = {
  priority: {
    value: { kind: 'integer', min: 1, max: 10 },
    label: 'Priority',
    help: '1 to 10, 10 runs first (default: 5)',
  },
  requiredCapabilities: {
    value: { kind: 'names' },
    label: 'Capabilities',
    help: 'only an agent that has all of these capabilities gets the task',
    flag: 'capability',
  },
  target: {
    value: { kind: 'text', min: 0, max: 1_024 },
    label: 'Target',
    help: 'free text that is stored with the task and can be searched',
  },
  maxRetries: {
    value: { kind: 'integer', min: 0, max: 1_000 },
    label: 'Retries',
    help: 'maximum number of retries after failed attempts (default: 3)',
  },
  runTimeoutMs: {
    value: { kind: 'duration' },
    label: 'Timeout',
    help: 'an attempt that runs longer is aborted and counts as failed',
    flag: 'timeout',
  },
  delayMs: {
    value: { kind: 'duration', mayHavePassed: true },
    label: 'Delay',
    help: 'the task does not run until this time has passed',
  },
  runAt: {
    value: { kind: 'time' },
    label: 'Run at',
    help: 'instead of a delay, a time like 2026-03-01T12:00:00Z (UTC unless it has an offset) or a Unix time',
  },
  expiresMs: {
    value: { kind: 'duration' },
    label: 'Expires after',
    help: 'the task fails with EXPIRED if no agent has it this long after its submission',
    isStored: true,
  },
  backoff: {
    value: {
      kind: 'fields',
      fields: {
        firstMs: {
          value: { kind: 'duration' },
          label: 'First backoff',
          help: 'wait before the first retry; it doubles with each further one (default: 500ms)',
          flag: 'backoff',
        },
        maxMs: {
          value: { kind: 'duration' },
          label: 'Longest backoff',
          help: 'longest wait before a retry (default: 60s)',
          flag: 'backoff-max',
        },
      },
    },
    label: 'Backoff',
    help: 'the waits between retries',
    isStored: true,
  },
  agent: {
    value: { kind: 'name' },
    label: 'For agent',
    help: 'id of the only agent that may run the task; the task waits while that agent is away',
    isStored: true,
    viewName: 'forAgent',
  },
  daemon: {
    value: {
      kind: 'flagOrFields',
      fields: {
        rebalance: {
          value: { kind: 'flag', opposite: 'a daemon that does not move for an even spread' },
          label: 'Rebalance',
          help: 'a daemon that also moves for an even spread over the agents (default: yes)',
          flag: 'rebalance',
        },
        progressTimeoutMs: {
          value: { kind: 'duration' },
          label: 'Progress timeout',
          help: 'a daemon whose attempt fails when it reports no progress for this long',
          flag: 'progress-timeout',
        },
      },
    },
    label: 'Daemon',
    help: 'the task runs until it returns or is cancelled, and starts again after an error or a loss',
    hiddenFrom: ['mcp', 'console'],
    isStored: true,
  },
  idempotencyKey: {
    value: { kind: 'text', min: 1, max: 255 },
    label: 'Key',
    help: 'a repeat with this key returns the first task, until three days after that has ended',
    flag: 'key',
    hiddenFrom: ['mcp', 'console'],
  },
  group: {
    value: { kind: 'text', max: GROUP_LENGTH_MAX, pattern: GROUP_PATTERN, except: RESERVED_KIND_PATTERN },
    label: 'Group',
    help: 'KIND:NAME, such as tenant:acme; groups take turns, and can be limited and paused',
    isStored: true,
  },
  tags: {
    value: { kind: 'tags' },
    label: 'Tags',
    help: 'up to ten texts by which the task and its children are found, such as customer:42',
    flag: 'tag',
    isStored: true,
    mayDiffer: true,
  },
  cost: {
    value: { kind: 'integer', min: 1, max: AMOUNT_MAX },
    label: 'Cost',
    help: 'what each attempt uses of a rate limit (default: 1)',
    isStored: true,
  },
  name: {
    value: { kind: 'text', min: 1, max: NAME_LENGTH_MAX },
    label: 'Name',
    help: 'at most one open task of a type has this name; a second submit returns it',
    isStored: true,
  },
  once: {
    value: {
      kind: 'flag',
      opposite: 'with a name: run again although a workflow has completed with this name and payload',
    },
    label: 'Once',
    help: 'with a name: return the task of that name even if it has ended, as long as it is kept',
    hiddenFrom: ['console'],
    isStored: true,
    mayDiffer: true,
  },
  replaces: {
    value: { kind: 'flag' },
    label: 'Replaces',
    help: 'cancel the task that has the name if it has not begun or is a daemon, and otherwise wait for its end',
    hiddenFrom: ['mcp', 'console'],
    isStored: true,
  },
  maxDelayMs: {
    value: { kind: 'duration' },
    label: 'Longest delay',
    help: 'tasks that keep replacing each other are delayed by at most this long in all',
    hiddenFrom: ['mcp', 'console'],
    isStored: true,
  },
  minVersion: {
    value: { kind: 'integer', min: 1, max: VERSION_MAX },
    label: 'Version of submitter',
    help: 'an agent that announces a lower version of the type does not get the task (default: 1)',
    isStored: true,
    mayDiffer: true,
  },
  machineVersion: {
    value: { kind: 'integer', min: 1, max: VERSION_MAX },
    label: 'Machine version',
    help: 'internal, set by the SDK: the version of a machine; minVersion overrides it',
    hiddenFrom: ['command', 'mcp', 'console'],
    isStored: true,
    mayDiffer: true,
  },
  inputMarks: {
    value: { kind: 'text', min: 1, max: MARKS_LENGTH_MAX },
    label: 'Input marks',
    help: "internal, set by the SDK: where a machine's input has values that JSON lacks",
    hiddenFrom: ['command', 'mcp', 'console'],
    isStored: true,
    mayDiffer: true,
  },
  values: {
    value: { kind: 'text', pattern: '^exact$' },
    label: 'Values',
    help: "set by the SDK: the task's type has exact values",
    hiddenFrom: ['command', 'mcp', 'console'],
    isStored: true,
    mayDiffer: true,
  },
  fromSnapshot: {
    value: { kind: 'flag' },
    label: 'From snapshot',
    help: "for a machine: the payload is XState's persisted snapshot, from which the instance continues",
    hiddenFrom: ['mcp', 'console'],
    isStored: true,
  },
  keepMs: {
    value: { kind: 'duration' },
    label: 'Kept for',
    help: "drop the task this long after its end, if that is sooner than the fleet's retention would",
    hiddenFrom: ['mcp'],
    isStored: true,
  },
  keepHistory: {
    value: { kind: 'flag', opposite: 'store no history' },
    label: 'Keeps history',
    help: 'store the events that an instance takes (default: yes)',
    hiddenFrom: ['mcp', 'console'],
    isStored: true,
  },
  keepOutput: {
    value: { kind: 'flag', opposite: 'store no output or logs' },
    label: 'Keeps output',
    help: 'store output and logs (default: only those of workflows, instances and named tasks)',
    hiddenFrom: ['mcp', 'console'],
    isStored: true,
  },
  traceparent: {
    value: { kind: 'text', pattern: TRACEPARENT_PATTERN },
    label: 'Trace',
    help: 'the W3C `traceparent` of the task; over HTTP, the default is the header of that name',
    hiddenFrom: ['command', 'mcp', 'console'],
  },
  tracestate: {
    value: { kind: 'text', min: 0, max: TRACESTATE_LENGTH_MAX },
    label: 'Trace state',
    help: 'the W3C `tracestate` of the task; over HTTP, the default is the header of that name',
    hiddenFrom: ['command', 'mcp', 'console'],
    isStored: true,
    mayDiffer: true,
  },
  carried: {
    value: { kind: 'strings' },
    label: 'Carried',
    help: 'strings that handlers read as `carried`, and that children and messages inherit; at most 2 KiB as JSON',
    hiddenFrom: ['command', 'mcp', 'console'],
    isStored: true,
    mayDiffer: true,
  },
  propagated: {
    value: { kind: 'strings' },
    label: 'Trace headers',
    help: 'headers of a trace, which children and messages inherit like `carried`',
    hiddenFrom: ['command', 'mcp', 'console'],
    isStored: true,
    mayDiffer: true,
  },
} as const satisfies {
  readonly [Name in OptionName]: OptionRow<OptionValue<Name>> &
    (Name extends StoredOptionName ? Storage : unknown);
};

export type OptionName = keyof TaskOptionValues;
export type OptionValue<Name extends OptionName> = NonNullable<TaskOptionValues[Name]>;

/** The options that `decideSubmit` turns into the fixed fields of `TaskSpec`. */
type FixedOptionName =
  | 'priority'
  | 'requiredCapabilities'
  | 'target'
  | 'maxRetries'
  | 'runTimeoutMs'
  | 'delayMs'
  | 'runAt'
  | 'idempotencyKey'
  | 'traceparent';

/** Every other option is stored as given, in `TaskSpec.options`. */
export type StoredOptionName = Exclude<OptionName, FixedOptionName>;

/** The interfaces that offer options to people and models. The SDK, NATS and HTTP accept every option. */
export type OptionSurface = 'command' | 'mcp' | 'console';

export interface OptionRow<Value> {
  readonly value: ValueKindOf<Value>;
  /** Its name in forms and in the details of a task. */
  readonly label: string;
  /** Its description in the command's help, the OpenAPI document, the MCP tool and the console's form. */
  readonly help: string;
  /** The flag of `conclave submit`, without dashes. Default: the name in kebab-case, without a final `Ms`. */
  readonly flag?: string;
  readonly hiddenFrom?: readonly OptionSurface[];
}

export interface Storage {
  readonly isStored: true;
  /** A repeat under the same key may differ in it. */
  readonly mayDiffer?: true;
  /** Its field in the task view, if the view already has a field of its name. */
  readonly viewName?: string;
}
