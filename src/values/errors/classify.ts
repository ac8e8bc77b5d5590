/** Classifies an error by its fields, never by its message. `src/python/conclave/_classify.py` has the same table. */
import { failureClasses, type FailureClass } from '../../domain/base/failure-class.ts';
import { CAUSES_MAX, chainOf, fieldOf, partsOf } from './error-chain.ts';

interface Signs {
  /** Its `code`, `name` and the name of its class. */
  readonly words: readonly string[];
  /** The system call that has failed, or the phase in which got has timed out. */
  readonly phase: unknown;
  readonly status: number | undefined;
  readonly sqlState: unknown;
  readonly isThrottled: boolean;
}

const connecting: readonly unknown[] = ['connect', 'getaddrinfo', 'lookup', 'secureConnect'];
const notConnected = /^(?:ECONNREFUSED|ENOTFOUND|EAI_AGAIN|UND_ERR_CONNECT_TIMEOUT|ConnectionRefused)$/;
const throttled =
  /Throttl|^(?:(?:Request|Bandwidth)?LimitExceeded|ProvisionedThroughputExceeded|TooManyRequests|SlowDown|PriorRequestNotComplete|TransactionInProgress)(?:Exception)?$|RateLimitError$/;
const timedOut = /Timeout(?:Error|Exception)?$|^(?:E(?:SOCKET)?TIMEDOUT|(?:UND_ERR_\w+_)?TIMEOUT)$/;
const reset = /^(?:ECONNRESET|ECONNABORTED|EPIPE|UND_ERR_SOCKET)$/;

const has = ({ words }: Signs, pattern: RegExp): boolean => words.some((word) => pattern.test(word));
const hasStatus = ({ status }: Signs, ...statuses: number[]): boolean => statuses.includes(status ?? 0);

/** The first row that matches applies. */
const table: readonly (readonly [FailureClass, (signs: Signs) => boolean])[] = [
  ['notReached', (signs) => connecting.includes(signs.phase) || has(signs, notConnected)],
  ['outcomeUnknown', (signs) => has(signs, timedOut) || has(signs, reset) || hasStatus(signs, 502, 504)],
  ['unavailable', (signs) => hasStatus(signs, 503)],
  ['notReached', (signs) => hasStatus(signs, 429) || signs.isThrottled || has(signs, throttled)],
  ['invalidRequest', (signs) => hasStatus(signs, 400, 402, 410, 413, 422)],
  ['other', ({ status }) => status !== undefined],
  ['invalidRequest', ({ sqlState }) => typeof sqlState === 'string' && /^2[23][\dA-Z]{3}$/.test(sqlState)],
];

/** Never throws. */
export function classify(thrown: unknown): FailureClass {
  return classIn(thrown, new Map()) ?? 'other';
}

/** Whether a service has answered with a 4xx status, other than that of a timeout. Never throws. */
export function isClientError(thrown: unknown): boolean {
  const statuses = [...chainOf(thrown)].flatMap((each) => signsOf(each).status ?? []);
  return statuses.length > 0 && statuses.every((status) => status < 500 && status !== 408);
}

/** Undefined if neither the error nor any behind it has a sign. So a wrapper has the class of its cause. */
function classIn(error: unknown, seen: Map<unknown, FailureClass | undefined>): FailureClass | undefined {
  if (seen.has(error) || seen.size > CAUSES_MAX) return seen.get(error);
  seen.set(error, undefined);
  const { cause, members } = partsOf(error);
  const causes = [cause ?? hiddenCauseOf(error)].filter((each) => each !== undefined);
  const behind = [
    ...causes.map((each) => classIn(each, seen)),
    ...members.map((each) => classIn(each, seen) ?? 'other'),
  ];
  const signs = signsOf(error);
  const own = table.find(([, matches]) => matches(signs))?.[0];
  // A wrapper that repeats the code of a timeout has dropped the sign that the connection was never made.
  const code = fieldOf(error, 'code');
  const isEcho =
    own === 'outcomeUnknown' &&
    signs.status === undefined &&
    code === 'ETIMEDOUT' &&
    [...causes, ...members].some((each) => fieldOf(each, 'code') === code);
  const found = failureClasses.find((each) => (each === own && !isEcho) || behind.includes(each));
  seen.set(error, found);
  return found;
}

/** Stripe has the cause in `detail`, and axios leaves the reason for an abort in the request's signal. */
function hiddenCauseOf(error: unknown): unknown {
  if (fieldOf(error, 'code') === 'ERR_CANCELED') return fieldOf(error, 'config', 'signal', 'reason');
  const detail = fieldOf(error, 'detail');
  return Error.isError(detail) ? detail : undefined;
}

function signsOf(error: unknown): Signs {
  const code = fieldOf(error, 'code');
  const statuses = [error, fieldOf(error, 'response')].flatMap((each) => [
    fieldOf(each, 'status'),
    fieldOf(each, 'statusCode'),
  ]);
  return {
    words: [code, fieldOf(error, 'name'), fieldOf(error, 'constructor', 'name')].filter(
      (each) => typeof each === 'string',
    ),
    phase: fieldOf(error, 'syscall') ?? fieldOf(error, 'event'),
    status: [...statuses, fieldOf(error, '$metadata', 'httpStatusCode')].find(
      (each): each is number => typeof each === 'number' && each >= 400 && each < 600,
    ),
    sqlState: fieldOf(error, 'sqlState') ?? code,
    isThrottled: fieldOf(error, '$retryable', 'throttling') === true,
  };
}
