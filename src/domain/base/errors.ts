/**
 * Operational errors. Every error that leaves Conclave carries one of these stable codes. Protocol outcomes, such as a rejected
 * append or a lost election, are data and are not listed here. `docs/reference/errors.md` explains each code to users; HTTP, NATS
 * and the command each map the codes in one table.
 */
import { errorMessage } from '../../lib/error-message.ts';
import { recogniseAcrossCopies } from '../../lib/across-copies.ts';

export interface ErrorKind {
  /** HTTP-like number, also sent in `Nats-Service-Error-Code`. */
  readonly status: number;
  /** Whether the same call may succeed later, unchanged. */
  readonly isRetryable: boolean;
}

export const errorKinds = {
  INVALID: { status: 400, isRetryable: false },
  FORBIDDEN: { status: 403, isRetryable: false },
  NOT_FOUND: { status: 404, isRetryable: false },
  CONFLICT: { status: 409, isRetryable: false },
  ID_TAKEN: { status: 409, isRetryable: false },
  HOLDER_SILENT: { status: 409, isRetryable: true },
  NOT_A_MEMBER: { status: 409, isRetryable: false },
  ALREADY_ENDED: { status: 409, isRetryable: false },
  ALREADY_VOTED: { status: 409, isRetryable: false },
  NOT_A_VOTER: { status: 403, isRetryable: false },
  PROPOSAL_CLOSED: { status: 409, isRetryable: false },
  NOBODY_ELECTABLE: { status: 409, isRetryable: false },
  TOO_LARGE: { status: 413, isRetryable: false },
  LIMIT_REACHED: { status: 429, isRetryable: true },
  REMOVED: { status: 409, isRetryable: false },
  REPLACED: { status: 409, isRetryable: false },
  NO_LEADER: { status: 503, isRetryable: true },
  NO_NATS: { status: 503, isRetryable: true },
  NO_KEY: { status: 503, isRetryable: true },
  TIMEOUT: { status: 504, isRetryable: true },
  CLOSED: { status: 409, isRetryable: false },
  LEDGER_MISCONFIGURED: { status: 500, isRetryable: false },
  LEDGER_BROKEN: { status: 500, isRetryable: false },
  NATS_TOO_OLD: { status: 500, isRetryable: false },
  JETSTREAM_MISSING: { status: 500, isRetryable: false },
  NATS_SERVER_MISSING: { status: 500, isRetryable: false },
  NATS_SERVER_FAILED: { status: 500, isRetryable: false },
  INTERNAL: { status: 500, isRetryable: false },
} as const satisfies Record<string, ErrorKind>;

export type ErrorCode = keyof typeof errorKinds;

/** An invalid field: its path, and a message that says what is wrong or what is allowed. */
export interface FieldProblem {
  readonly field: string;
  readonly message: string;
}

/** Maximum number of invalid fields listed in one reply. */
export const PROBLEMS_MAX = 20;

export interface ErrorDetails {
  readonly cause?: unknown;
  readonly fields?: readonly FieldProblem[];
}

/** An error with a stable code. `fields` lists every bad field of an `INVALID` one. */
export class ConclaveError extends Error {
  static {
    recogniseAcrossCopies(this, 'ConclaveError');
  }

  override readonly name = 'ConclaveError';
  /** The kind of error. Unlike the message, it is stable across releases. */
  readonly code: ErrorCode;
  /** The fields at fault, each with its problem. May be empty. */
  readonly fields: readonly FieldProblem[];
  /** The same as `status`, under the name that web frameworks read. Some of them overwrite it. */
  statusCode: number;
  /** Whether a web framework may send the message to its client. */
  readonly expose: boolean;

  constructor(code: ErrorCode, message: string, details: ErrorDetails = {}) {
    super(message, details.cause === undefined ? undefined : { cause: details.cause });
    this.code = code;
    this.fields = details.fields ?? [];
    this.statusCode = errorKinds[code].status;
    this.expose = this.statusCode < 500;
  }

  /** The HTTP status of the code. */
  get status(): number {
    return errorKinds[this.code].status;
  }

  /** Whether the same call may succeed later. */
  get isRetryable(): boolean {
    return errorKinds[this.code].isRetryable;
  }
}

/** The error as it crosses the wire: plain data, the same on NATS and HTTP. */
export interface Problem {
  readonly code: ErrorCode;
  readonly message: string;
  readonly fields?: readonly FieldProblem[];
  /** Although the code is retryable, a retry within the time of one call cannot succeed. */
  readonly isLasting?: boolean;
  /** What stands in the way: for `ID_TAKEN` the incarnation that holds the id, and for a broker's `FORBIDDEN` the subject. */
  readonly obstacle?: string;
}

export function problem(code: ErrorCode, message: string, fields?: readonly FieldProblem[]): Problem {
  return fields === undefined || fields.length === 0 ? { code, message } : { code, message, fields };
}

/** A leader sends this refusal at once, without proof that it still leads. So its successor may have applied the same request. */
export function leaderIsBusy(message: string): Problem {
  return problem('LIMIT_REACHED', message, [{ field: 'leader', message: 'is busy' }]);
}

export function isLeaderBusy({ code, fields }: Problem): boolean {
  return code === 'LIMIT_REACHED' && fields?.[0]?.field === 'leader';
}

export function submitTooLong(count: number, countMax: number): Problem {
  return problem('TOO_LARGE', `a submit has at most ${countMax} tasks, this one has ${count}`);
}

/** An `INVALID` problem that lists the given fields. */
export function invalid(fields: readonly FieldProblem[]): Problem {
  return problem('INVALID', fields.map((each) => `${each.field} ${each.message}`).join('; '), fields);
}

/** `invalid` as an error. */
export function invalidFields(fields: readonly FieldProblem[], cause?: unknown): ConclaveError {
  return new ConclaveError('INVALID', invalid(fields).message, { fields, cause });
}

/** `INVALID` for one field: `message` says what is allowed, like `must be above 0 milliseconds`. */
export function invalidField(field: string, message: string, cause?: unknown): ConclaveError {
  return invalidFields([{ field, message }], cause);
}

/** Renames the fields of an `INVALID` error to the names that the user passed. Other errors are returned unchanged. */
export function renamed(error: unknown, nameOf: (field: string) => string): unknown {
  if (!(error instanceof ConclaveError) || error.code !== 'INVALID' || error.fields.length === 0)
    return error;
  const fields = error.fields.map(({ field, message }) => ({ field: nameOf(field), message }));
  return invalidFields(fields, error.cause);
}

/** Whether an error, a problem or a stored error has this code, and names this field. */
export function isAbout(error: unknown, code: ErrorCode, field: string): boolean {
  const { code: own, fields } = (error ?? {}) as { readonly code?: unknown; readonly fields?: unknown };
  return (
    own === code && Array.isArray(fields) && fields.some((each: FieldProblem | null) => each?.field === field)
  );
}

const obstacles = new WeakMap<object, string>();

export function errorOf(what: Problem): ConclaveError {
  const error = new ConclaveError(
    what.code,
    what.message,
    what.fields === undefined ? {} : { fields: what.fields },
  );
  if (what.obstacle !== undefined) obstacles.set(error, what.obstacle);
  return error;
}

/** The `obstacle` of the problem from which `errorOf` made this error. */
export function obstacleOf(error: unknown): string | undefined {
  return error instanceof ConclaveError ? obstacles.get(error) : undefined;
}

/** Adds the fleet's name to the message of a `NOT_FOUND`, since what is missing is often in another fleet. Other problems stay as they are. */
export function namingFleet(what: Problem, fleet: string): Problem {
  const { code, message } = what;
  if (code !== 'NOT_FOUND' || message.includes(`fleet ${fleet}`)) return what;
  const named = message.replace(/ in (?:this|the) fleet\b/, ` in fleet ${fleet}`);
  return { ...what, message: named === message ? `${message} (fleet ${fleet})` : named };
}

export function problemOf(error: unknown): Problem {
  if (error instanceof ConclaveError) return problem(error.code, error.message, error.fields);
  return problem('INTERNAL', errorMessage(error));
}

const unapplied = new WeakSet<object>();

/** The error of a write that certainly had no effect. */
export function notApplied(why: Problem): ConclaveError {
  const error = errorOf({ ...why, message: `${why.message}; the request was not applied` });
  unapplied.add(error);
  return error;
}

/** The error of a write that was sent, and got no reply. */
export function inDoubt(why: Problem): ConclaveError {
  return errorOf({ ...why, message: `${why.message}; the request may or may not have been applied` });
}

export function isNotApplied(error: unknown): boolean {
  return error instanceof ConclaveError && unapplied.has(error);
}
