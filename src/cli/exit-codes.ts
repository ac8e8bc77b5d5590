/** The exit codes, their meanings, and the mapping from error codes. */
import type { ErrorCode } from '../domain/base/errors.ts';

export const exitCodes = { ok: 0, failed: 1, badInput: 2, unavailable: 3, warned: 4 } as const;
export type ExitCode = (typeof exitCodes)[keyof typeof exitCodes];

export const exitCodeMeanings: readonly (readonly [ExitCode, string])[] = [
  [exitCodes.ok, 'success'],
  [
    exitCodes.failed,
    'failure, refusal or a negative result (task failed, proposal not approved, ledger invalid)',
  ],
  [
    exitCodes.badInput,
    'invalid input: the message names the field and what is allowed; nothing was changed unless it says so',
  ],
  [
    exitCodes.unavailable,
    'unavailable: no NATS, no leader, a timeout, or a limit was reached; a retry may succeed',
  ],
  [exitCodes.warned, '`doctor` found warnings but no errors'],
];

const { failed, badInput, unavailable } = exitCodes;

export const exitCodeOf: Readonly<Record<ErrorCode, ExitCode>> = {
  INVALID: badInput,
  TOO_LARGE: badInput,
  FORBIDDEN: failed,
  NOT_FOUND: failed,
  CONFLICT: failed,
  ID_TAKEN: failed,
  NOT_A_MEMBER: failed,
  ALREADY_ENDED: failed,
  ALREADY_VOTED: failed,
  NOT_A_VOTER: failed,
  PROPOSAL_CLOSED: failed,
  REPLACED: failed,
  REMOVED: failed,
  CLOSED: failed,
  LEDGER_MISCONFIGURED: failed,
  LEDGER_BROKEN: failed,
  INTERNAL: failed,
  HOLDER_SILENT: unavailable,
  LIMIT_REACHED: unavailable,
  NO_LEADER: unavailable,
  NOBODY_ELECTABLE: unavailable,
  NO_KEY: unavailable,
  NO_NATS: unavailable,
  TIMEOUT: unavailable,
  NATS_TOO_OLD: unavailable,
  JETSTREAM_MISSING: unavailable,
  NATS_SERVER_MISSING: unavailable,
  NATS_SERVER_FAILED: unavailable,
};
