/** The options and the result of `sendMany`. */
import type { RequestBody } from '../../wire/operations.ts';
import { flag } from '../options/option-values.ts';

export interface SendManyOptions {
  /** Names the whole operation for three days. A call with the same key, filter and message continues it. Default: each call is a new one. */
  readonly idempotencyKey?: string | undefined;
  /** The most tasks that get the message, over all calls with the key. Default: no limit. */
  readonly limit?: number | undefined;
  /** Only counts the tasks to which this call would send. Default false. */
  readonly dryRun?: boolean | undefined;
  /** With `where`: leaves out the unindexed tasks. Default: it throws `CONFLICT` while one of them is open. */
  readonly skipUnindexed?: boolean | undefined;
}

export interface SendManyResult {
  /** Number of tasks that have been sent the message, over all calls with the key. */
  readonly count: number;
  /** The matching tasks that could not take it, by reason, each with the id of the first. A repeat does not try them again. */
  readonly unreached: readonly {
    readonly reason: 'failed' | 'mailboxFull';
    readonly count: number;
    readonly example: string;
  }[];
  /** Only with `where`: number of tasks that match the rest of the filter, and are unindexed. */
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
