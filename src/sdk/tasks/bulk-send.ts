/** The options and the result of `sendMany`. */
import type { RequestBody } from '../../wire/operations.ts';
import { flag } from '../options/option-values.ts';

export interface SendManyOptions {
  /**
   * Identifies the operation for three days. A call with the same key, filter and message resumes the operation instead of starting
   * another.
   */
  readonly idempotencyKey?: string | undefined;
  /** The most tasks that get the message, over all calls with the key. Default: no limit. */
  readonly limit?: number | undefined;
  /** Only counts the tasks to which this call would send. Default false. */
  readonly dryRun?: boolean | undefined;
  /** With `where`, skips tasks whose index is missing or outdated. By default, the call throws `CONFLICT` while such a task is open. */
  readonly skipUnindexed?: boolean | undefined;
}

export interface SendManyResult {
  /** Number of tasks that have been sent the message, over all calls with the key. */
  readonly count: number;
  /**
   * The matching tasks that could not receive the message, grouped by reason. `example` is the id of one. Repeating the call does not
   * retry them.
   */
  readonly unreached: readonly {
    readonly reason: 'failed' | 'mailboxFull';
    readonly count: number;
    readonly example: string;
  }[];
  /** Only with `where`: number of tasks that match the rest of the filter, but were skipped because their index is missing or outdated. */
  readonly unindexed?: number;
}

/** What only a workflow adds: see `steps/kinds/send-many.ts`. */
export interface StepSending extends Pick<RequestBody<'sendMany'>, 'from' | 'continues'> {
  /** Once it is aborted, no further batch is sent. */
  readonly signal: AbortSignal;
}

export const sendManyChecks = {
  idempotencyKey: true,
  limit: true,
  dryRun: flag,
  skipUnindexed: flag,
} as const;

/** `fleet.sendMany` on an agent's own connection. */
export type StepSender = (
  filter: object,
  message: unknown,
  options: SendManyOptions,
  step: StepSending,
) => Promise<SendManyResult>;
