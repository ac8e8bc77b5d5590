/** A backend's call for a task token. It needs no connection to NATS. */
import { ConclaveError, errorKinds, errorOf, invalidField, type ErrorCode } from '../domain/base/errors.ts';
import { checkNames, type NamesOf } from '../wire/validation/unknown-name.ts';
import { callerText } from '../wire/messages/callers.ts';
import { TaskTokenSchema } from '../wire/messages/task-tokens.ts';
import { validatorFor } from '../wire/validation/validator.ts';
import type { TaskInput } from '../sdk/client.ts';
import type { ProblemDocument } from './requests/problem.ts';

export interface TaskTokenOptions {
  /** The address of an HTTP server of the fleet, such as `http://localhost:8200`. */
  readonly url: string;
  /** The backend's own token, with the scope `read`, and `operate` to grant `send`. A server without tokens needs none. */
  readonly token?: string | undefined;
  /** The task, with those that continue it. Give either this, or `type` and `name`. */
  readonly id?: string | undefined;
  /** The task type. */
  readonly type?: string | undefined;
  /** The token is for every task of that type that has this name, now or later. */
  readonly name?: string | undefined;
  /** Its lifetime, from 1 s to 24 h. Default 15 min. */
  readonly ttlMs?: number | undefined;
  /** The types of messages that it may send, at most 64. `approval:*` matches by prefix. Default: none. */
  readonly send?: readonly string[] | undefined;
  /** Identifies the visitor, as in `{ user: 'ada' }`, in at most 1 KiB of JSON that the page can read. Methods get it as `caller`. Default: `caller` is null. */
  readonly as?: object | undefined;
  /** Whether it may listen to the events of the actor. Needs `name`. Default false. */
  readonly events?: boolean | undefined;
  /** The largest message as JSON, up to 32 MiB. Default 16 KiB. */
  readonly messageBytes?: number | undefined;
  /** Whether snapshots show a statechart's context, or which of its fields. Default false. */
  readonly context?: boolean | readonly string[] | undefined;
  /** Whether it may read the output of the task's descendants. Default false. */
  readonly descendants?: boolean | undefined;
  /** Whether it may read the questions that wait for their turn in a chat. Default false. */
  readonly queued?: boolean | undefined;
  /** A message to the name starts the task with this payload and these options. The token's holder can read them, but not change them. */
  readonly start?:
    | Omit<TaskInput, 'type' | 'name' | 'once' | 'replaces' | 'maxDelayMs' | 'idempotencyKey' | 'approval'>
    | undefined;
  /** False: `start` also applies after a task of the name has ended. Default true. */
  readonly once?: boolean | undefined;
}

export interface MintedToken {
  readonly token: string;
  /** Milliseconds since 1970. */
  readonly expiresAt: number;
}

const MINT_TIMEOUT_MS = 10_000;

const names: NamesOf<TaskTokenOptions> = {
  url: true,
  token: true,
  id: true,
  type: true,
  name: true,
  ttlMs: true,
  send: true,
  as: true,
  events: true,
  messageBytes: true,
  context: true,
  descendants: true,
  queued: true,
  start: true,
  once: true,
};

/**
 * Asks an HTTP server for a short-lived token with which [a page](../guides/browser.md) can follow one task. Throws `INVALID` naming the
 * bad option, `FORBIDDEN`, `CONFLICT` if the server has no signing key, or `TIMEOUT` if it cannot be reached.
 */
export async function mintTaskToken(options: TaskTokenOptions): Promise<MintedToken> {
  checkNames<TaskTokenOptions>(options, names);
  const { url, token, ...request } = options;
  if (!/^https?:\/\//.test(url) || !URL.canParse(url))
    throw invalidField('url', 'must be like http://localhost:8200');
  const as = request.as === undefined ? undefined : (JSON.parse(callerText(request.as)) as unknown);
  const body = JSON.stringify(await bodyOf({ ...request, as }));
  const response = await fetch(`${url.replace(/\/$/, '')}/coordination/task-tokens`, {
    method: 'POST',
    headers: {
      'Content-Type': 'application/json',
      ...(token !== undefined && { Authorization: `Bearer ${token}` }),
    },
    body,
    signal: AbortSignal.timeout(MINT_TIMEOUT_MS),
  }).catch((cause: unknown) => {
    throw new ConclaveError('TIMEOUT', `the HTTP server at ${url} did not answer`, { cause });
  });
  // A proxy's answer may be anything.
  const answer = (await response.json().catch(() => ({}))) as Partial<ProblemDocument> & {
    readonly token?: string;
    readonly expires_at: number;
  };
  if (answer.token !== undefined) return { token: answer.token, expiresAt: answer.expires_at };
  const {
    code = '',
    detail = `${url} answered with status ${response.status}`,
    errors: fields = [],
  } = answer;
  const otherwise = response.status === 401 ? 'FORBIDDEN' : response.status >= 500 ? 'TIMEOUT' : 'INVALID';
  throw new ConclaveError(code in errorKinds ? (code as ErrorCode) : otherwise, detail, { fields });
}

/** Validated here, because the conversion to the names of HTTP would drop a misspelt option of `start`. */
async function bodyOf(request: object): Promise<object> {
  // Loaded lazily, like the server.
  const { shapes } = await import('./schemas/schemas.ts');
  const checked = validatorFor(TaskTokenSchema).check(JSON.parse(JSON.stringify(request)));
  if (checked.kind !== 'ok') throw errorOf(checked.problem);
  return shapes.taskToken.outward(request);
}
