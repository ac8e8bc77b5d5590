/**
 * What each copy of a task does with each field of the task and of its spec. `workflows/durable-fields.ts` has the durable part. A field
 * without a row does not compile. Cold tasks and the copies of a past state keep every field.
 *
 * The existing rows are part of the released formats. Change none of them, and put a new row last.
 */
import { fieldsWith, type CopyRule, type Placing } from '../base/field-tables.ts';
import type { Task } from '../base/state.ts';
import type { TaskSpec } from './task-spec.ts';

interface Row<Value> {
  /**
   * Its place in the row that snapshots, compressed tasks and the archive use. The released formats have closed the list of columns. The
   * `added` fields of a task and of its spec share one object, so no name may be in both.
   */
  readonly stored: Placing<Value>;
  /** In a run that keeps only its name. That needs what filters and permissions look at, so that a deletion still finds it. */
  readonly reduced: CopyRule;
  /** In the task that continues this one. */
  readonly successor: CopyRule;
}

/** `retry`: whether a manual retry removes the field, beside what its own code changes. */
export const taskFields = {
  spec: { stored: 'column', reduced: 'derived', successor: 'derived', retry: 'keep' },
  ordinal: { stored: 'column', reduced: 'keep', successor: 'derived', retry: 'keep' },
  submittedAt: { stored: 'column', reduced: 'keep', successor: 'derived', retry: 'keep' },
  status: { stored: 'column', reduced: 'keep', successor: 'derived', retry: 'keep' },
  dueAt: { stored: 'column', reduced: 'derived', successor: 'derived', retry: 'keep' },
  attempt: { stored: 'column', reduced: 'keep', successor: 'drop', retry: 'keep' },
  failures: { stored: 'column', reduced: 'keep', successor: 'drop', retry: 'keep' },
  attempts: { stored: 'column', reduced: 'derived', successor: 'drop', retry: 'keep' },
  result: { stored: 'column', reduced: 'derived', successor: 'drop', retry: 'keep' },
  error: { stored: 'column', reduced: 'derived', successor: 'drop', retry: 'keep' },
  endedAt: { stored: 'column', reduced: 'keep', successor: 'drop', retry: 'keep' },
  changed: { stored: 'column', reduced: 'keep', successor: 'derived', retry: 'keep' },
  interruptions: { stored: 'column', reduced: 'derived', successor: 'drop', retry: 'keep' },
  falseDeaths: { stored: 'column', reduced: 'derived', successor: 'drop', retry: 'keep' },
  retriedAt: { stored: 'column', reduced: 'drop', successor: 'derived', retry: 'keep' },
  output: { stored: 'column', reduced: 'drop', successor: 'drop', retry: 'keep' },
  durable: { stored: 'column', reduced: 'drop', successor: 'derived', retry: 'keep' },
  valueBytes: { stored: 'derived', reduced: 'derived', successor: 'derived', retry: 'keep' },
  generation: { stored: 'added', reduced: 'drop', successor: 'drop', retry: 'keep' },
  isRetriedWithParent: { stored: 'added', reduced: 'drop', successor: 'drop', retry: 'keep' },
  versions: { stored: 'added', reduced: 'drop', successor: 'drop', retry: 'keep' },
  storedOutput: { stored: 'added', reduced: 'drop', successor: 'drop', retry: 'keep' },
  segments: { stored: 'added', reduced: 'drop', successor: 'drop', retry: 'keep' },
  cold: { stored: 'added', reduced: 'drop', successor: 'drop', retry: 'keep' },
  logs: { stored: 'added', reduced: 'drop', successor: 'drop', retry: 'keep' },
  isSmallRun: { stored: 'added', reduced: 'drop', successor: 'drop', retry: 'keep' },
  addedTags: { stored: 'added', reduced: 'keep', successor: 'drop', retry: 'keep' },
  inheritedTags: { stored: 'added', reduced: 'keep', successor: 'derived', retry: 'keep' },
  freshGeneration: { stored: 'added', reduced: 'drop', successor: 'drop', retry: 'keep' },
  startAt: { stored: 'added', reduced: 'drop', successor: 'drop', retry: 'keep' },
  keySeed: { stored: 'added', reduced: 'drop', successor: 'derived', retry: 'keep' },
  payloadDigest: { stored: 'added', reduced: 'derived', successor: 'derived', retry: 'keep' },
  reduced: { stored: 'added', reduced: 'derived', successor: 'drop', retry: 'keep' },
  routedBy: { stored: 'added', reduced: 'drop', successor: 'drop', retry: 'keep' },
  routedAt: { stored: 'added', reduced: 'drop', successor: 'drop', retry: 'keep' },
  hookedFailures: { stored: 'added', reduced: 'drop', successor: 'drop', retry: 'keep' },
  isDeletedAtEnd: { stored: 'added', reduced: 'drop', successor: 'drop', retry: 'keep' },
  typeApproval: { stored: 'added', reduced: 'drop', successor: 'drop', retry: 'keep' },
  daemon: { stored: 'added', reduced: 'drop', successor: 'derived', retry: 'keep' },
  isOutdatedHook: { stored: 'added', reduced: 'drop', successor: 'drop', retry: 'keep' },
  expiredVotes: { stored: 'added', reduced: 'drop', successor: 'drop', retry: 'keep' },
  ownOptions: { stored: 'added', reduced: 'drop', successor: 'drop', retry: 'keep' },
  defaultExpiresMs: { stored: 'added', reduced: 'drop', successor: 'keep', retry: 'keep' },
  defaultedIn: { stored: 'added', reduced: 'drop', successor: 'drop', retry: 'keep' },
  hasFreedName: { stored: 'added', reduced: 'drop', successor: 'drop', retry: 'drop' },
  usedTries: { stored: 'added', reduced: 'drop', successor: 'drop', retry: 'keep' },
  hasHookStep: { stored: 'added', reduced: 'drop', successor: 'drop', retry: 'drop' },
  unfinished: { stored: 'added', reduced: 'drop', successor: 'drop', retry: 'drop' },
  kind: { stored: 'added', reduced: 'drop', successor: 'drop', retry: 'keep' },
} as const satisfies { [Name in keyof Task]-?: Row<Task[Name]> & { retry: 'keep' | 'drop' } };

export const specFields = {
  id: { stored: 'column', reduced: 'keep', successor: 'derived' },
  type: { stored: 'column', reduced: 'keep', successor: 'keep' },
  payload: { stored: 'column', reduced: 'derived', successor: 'derived' },
  priority: { stored: 'column', reduced: 'keep', successor: 'keep' },
  requiredCapabilities: { stored: 'column', reduced: 'keep', successor: 'keep' },
  target: { stored: 'column', reduced: 'keep', successor: 'keep' },
  maxRetries: { stored: 'column', reduced: 'keep', successor: 'keep' },
  runTimeoutMs: { stored: 'column', reduced: 'keep', successor: 'keep' },
  notBefore: { stored: 'column', reduced: 'derived', successor: 'derived' },
  proposal: { stored: 'column', reduced: 'derived', successor: 'derived' },
  traceparent: { stored: 'column', reduced: 'drop', successor: 'keep' },
  options: { stored: 'column', reduced: 'derived', successor: 'derived' },
  tick: { stored: 'column', reduced: 'drop', successor: 'keep' },
  parent: { stored: 'column', reduced: 'keep', successor: 'keep' },
  // A failure has one hook, also if an agent in another language lets that continue.
  failure: { stored: 'added', reduced: 'drop', successor: 'drop' },
  source: { stored: 'added', reduced: 'drop', successor: 'drop' },
  refused: { stored: 'added', reduced: 'drop', successor: 'keep' },
  isPatient: { stored: 'added', reduced: 'drop', successor: 'keep' },
  submitter: { stored: 'added', reduced: 'keep', successor: 'keep' },
  checksSnapshot: { stored: 'added', reduced: 'drop', successor: 'keep' },
} as const satisfies { [Name in keyof TaskSpec]-?: Name extends keyof Task ? never : Row<TaskSpec[Name]> };

export const addedTaskFields = fieldsWith(taskFields, 'stored', 'added');
export const addedSpecFields = fieldsWith(specFields, 'stored', 'added');
