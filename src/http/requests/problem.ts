/**
 * Converts errors to RFC 9457 problem documents, mapping codes to statuses and titles. The codes are those of
 * `src/domain/base/errors.ts` plus a few specific to HTTP. Internal errors reveal no details; they are logged under the
 * request id.
 */
import type { FastifyReply, FastifyRequest } from 'fastify';
import { ConclaveError, errorKinds, type ErrorCode, type FieldProblem } from '../../domain/base/errors.ts';
import { isRecord } from '../../domain/base/fields.ts';
import { LARGE_VALUE_HINT } from '../../domain/base/value-bytes.ts';
import { BODY_BYTES_MAX, SUBMIT_BYTES_MAX } from './limits.ts';
import { Unanswered } from '../../sdk/client.ts';
import type { RejectionView } from '../../wire/messages/calls.ts';

/** Error codes specific to HTTP. */
export const httpKinds = {
  UNAUTHENTICATED: { status: 401 },
  METHOD_NOT_ALLOWED: { status: 405 },
  /** Neither the entry nor a snapshot before it is retained. */
  PURGED: { status: 410 },
  URL_TOO_LONG: { status: 414 },
  UNSUPPORTED_MEDIA_TYPE: { status: 415 },
  REJECTED: { status: 422 },
  HEADERS_TOO_LARGE: { status: 431 },
  /** This server's replica has not reached the requested sequence. */
  BEHIND: { status: 503 },
} as const satisfies Record<string, { readonly status: number }>;

export type HttpCode = ErrorCode | keyof typeof httpKinds;

/** Codes that are sent as 503 instead of their usual status: they are neither gateway timeouts nor server bugs. */
const statuses: Partial<Record<ErrorCode, number>> = { TIMEOUT: 503, LEDGER_BROKEN: 503, CLOSED: 503 };

const titles: Readonly<Record<number, string>> = {
  400: 'Invalid request',
  401: 'Authentication required',
  403: 'Not allowed',
  404: 'Not found',
  405: 'Method not allowed',
  409: 'Conflict with the current state',
  410: 'No longer retained',
  413: 'Too large',
  414: 'The URL is too long',
  415: 'Only application/json is supported',
  422: 'The task has rejected the request',
  429: 'Limit exceeded',
  431: 'The headers are too large',
  500: 'Internal error',
  503: 'Service unavailable',
};

/** Default `Retry-After` for 503 and 429. */
const RETRY_AFTER_SECONDS = 1;

export const PROBLEM_TYPE = 'application/problem+json';

/** The response body. */
export interface ProblemDocument {
  readonly type: string;
  readonly title: string;
  readonly status: number;
  readonly detail: string;
  readonly code: HttpCode;
  readonly errors: readonly FieldProblem[];
  readonly request_id: string;
  readonly error?: RejectionView;
  readonly reason?: Unanswered['reason'] | 'rate';
}

/** An error with an HTTP-specific code. */
export class HttpError extends Error {
  override readonly name = 'HttpError';
  readonly code: keyof typeof httpKinds;

  constructor(code: keyof typeof httpKinds, message: string) {
    super(message);
    this.code = code;
  }
}

/** A task has answered a request with an error. */
export class Rejected extends HttpError {
  readonly error: RejectionView;

  constructor(error: RejectionView) {
    super('REJECTED', error.message || error.name);
    this.error = error;
  }
}

/** Its text tells nothing of other work, so the holder of a task token may see it. */
export class PageLimit extends ConclaveError {
  constructor(message: string) {
    super('LIMIT_REACHED', message);
  }
}

/** A refusal before the request was read, so that nothing of it is stored. */
export class RateLimit extends PageLimit {
  constructor(perSecond: number, scope: string) {
    super(`rate limit exceeded: at most ${perSecond} requests per second ${scope}`);
  }
}

export function statusOf(code: HttpCode): number {
  if (code in httpKinds) return httpKinds[code as keyof typeof httpKinds].status;
  return statuses[code as ErrorCode] ?? errorKinds[code as ErrorCode].status;
}

export function documentOf(error: unknown, requestId: string): ProblemDocument {
  const { code, detail, errors = [] } = problemPartsOf(error);
  const status = statusOf(code);
  return {
    type: `urn:conclave:problem:${code.toLowerCase().replaceAll('_', '-')}`,
    title: titles[status] ?? 'Refused',
    status,
    detail,
    code,
    errors,
    request_id: requestId,
    ...(error instanceof Rejected && { error: error.error }),
    ...(error instanceof Unanswered && { reason: error.reason }),
    ...(error instanceof RateLimit && { reason: 'rate' }),
  };
}

/** Sends the problem document, with `Retry-After` if a retry may help. */
export function sendProblem(reply: FastifyReply, request: FastifyRequest, error: unknown): FastifyReply {
  const document = documentOf(error, request.id);
  const { status } = document;
  if ((status === 503 || status === 429) && !reply.hasHeader('Retry-After')) {
    void reply.header('Retry-After', String(RETRY_AFTER_SECONDS));
  }
  const isMcp = request.url.split('?', 1)[0] === MCP_PATH;
  return reply
    .code(status)
    .type(PROBLEM_TYPE)
    .send(isMcp ? asJsonRpcError(document, request.body) : document);
}

export const MCP_PATH = '/mcp';

/** At this path, `INVALID` is about a body that cannot be parsed. The MCP package checks everything else. */
const jsonRpcCodes: Partial<Record<HttpCode, number>> = { INVALID: -32_700, INTERNAL: -32_603 };
const JSON_RPC_SERVER_ERROR = -32_000;

/**
 * Adds the fields in which an MCP client looks for the reason. A request that is refused before its body is read, such as one without
 * credentials, has the id null.
 */
function asJsonRpcError(document: ProblemDocument, body: unknown): object {
  const id = isRecord(body) && ['string', 'number'].includes(typeof body['id']) ? body['id'] : null;
  const code = jsonRpcCodes[document.code] ?? JSON_RPC_SERVER_ERROR;
  return { ...document, jsonrpc: '2.0', error: { code, message: document.detail }, id };
}

interface ProblemParts {
  readonly code: HttpCode;
  readonly detail: string;
  readonly errors?: readonly FieldProblem[];
}

function problemPartsOf(error: unknown): ProblemParts {
  if (error instanceof HttpError) return { code: error.code, detail: error.message };
  if (error instanceof ConclaveError && error.code !== 'INTERNAL') {
    return { code: error.code, detail: error.message, errors: error.fields };
  }
  return ofFramework(error) ?? { code: 'INTERNAL', detail: 'see the server log for this request id' };
}

/** Translates Fastify's own client errors. Returns undefined for any other error. */
function ofFramework(error: unknown): ProblemParts | undefined {
  if (!(error instanceof Error) || error instanceof ConclaveError) return undefined;
  const { code, statusCode } = error as { readonly code?: unknown; readonly statusCode?: unknown };
  if (code === 'FST_ERR_CTP_INVALID_MEDIA_TYPE') {
    return { code: 'UNSUPPORTED_MEDIA_TYPE', detail: 'send JSON, with Content-Type: application/json' };
  }
  if (code === 'FST_ERR_CTP_BODY_TOO_LARGE') {
    return {
      code: 'TOO_LARGE',
      detail: `the body is larger than ${BODY_BYTES_MAX} bytes, or ${SUBMIT_BYTES_MAX} for a task, a message or a schedule; ${LARGE_VALUE_HINT}`,
    };
  }
  if (typeof statusCode !== 'number' || statusCode < 400 || statusCode >= 500) return undefined;
  return { code: 'INVALID', detail: error.message };
}
