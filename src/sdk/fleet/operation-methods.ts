/** Which operations the public client must offer as methods. */
import type { OperationName } from '../../wire/operations.ts';

/** Operations that have no `Fleet` method of their own name. */
type WithoutMethod =
  /** The handles of tasks and instances use them. */
  | 'outcomes'
  | 'outcomeWaits'
  | 'instanceWaits'
  | 'answerWaits'
  | 'instancePoll'
  | 'instanceHistory'
  | 'storedOutput'
  /** `check` uses it. */
  | 'replayInput'
  /** Only replicas need them. */
  | 'barrier'
  | 'archivedRuns'
  /** Offered as `elect`. */
  | 'trigger'
  /** Offered as `limit` and `schedule` with null. */
  | 'removeLimit'
  | 'unschedule'
  /** `conclave encryption` uses them, and adds what it finds in the streams. */
  | 'encryption'
  | 'rewrite'
  /** It cannot be undone, so only the command offers it. */
  | 'acceptLoss';

export type OperationWithMethod = Exclude<OperationName, WithoutMethod>;
