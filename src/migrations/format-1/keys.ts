/**
 * Idempotency keys that release 0.1.0 stored. It digested a request as it was sent, not its normal form, and did not prefix a key
 * with the name of the HTTP token. A retry of such a request is rewritten to the stored key and digest before it is decided.
 */
import type { SubmitRequest } from '../../domain/tasks/decide-tasks.ts';
import type { DecisionContext } from '../../domain/base/decision.ts';
import { liveKey } from '../../domain/keys/key-lifetimes.ts';
import type { NamedRequest } from '../../domain/keys/request-keys.ts';
import { digestOfValue } from '../../wire/encoding/digest.ts';
import type { ProposeMessage } from '../../wire/messages/votes.ts';
import type { TaskMessage } from '../../wire/messages/submit.ts';
import { MARK, markedDigest } from './marked-digest.ts';

/** `sent(i)` returns task `i` as the client sent it, with its payload decoded. Called only if a format 1 key is found. */
export function withFormat1SubmitKeys(
  context: DecisionContext,
  request: SubmitRequest,
  sent: (i: number) => TaskMessage,
): SubmitRequest {
  if (context.state.keys.size === 0) return request;
  const body = (i: number): TaskMessage => {
    const { traceparent: _, tracestate: __, idempotencyKey, ...task } = sent(i);
    return idempotencyKey === undefined
      ? task
      : { ...task, idempotencyKey: withoutToken(context, idempotencyKey) };
  };
  const tasks = request.tasks.map((task, i) => {
    if (task.idempotencyKey === null) return task;
    const stored = storedKey(context, task.idempotencyKey, () => ({ ...body(i), idempotencyKey: undefined }));
    return stored === null ? task : { ...task, idempotencyKey: stored.key, digest: stored.digest };
  });
  const batch =
    request.isIdempotency === true
      ? storedKey(context, request.key, () => ({ tasks: tasks.map((_, i) => body(i)) }))
      : null;
  return { ...request, ...batch, tasks };
}

export function withFormat1ProposalKey(
  context: DecisionContext,
  name: NamedRequest,
  sent: ProposeMessage,
): NamedRequest {
  if (name.isIdempotency !== true) return name;
  return {
    ...name,
    ...storedKey(context, name.key, () => ({ ...sent, key: undefined, idempotencyKey: undefined })),
  };
}

/** The key of format 1 under which this body was stored, or null. */
function storedKey(
  context: DecisionContext,
  given: string,
  body: () => object,
): { key: string; digest: string } | null {
  const { keys } = context.state;
  const key = keys.has(given) ? given : withoutToken(context, given);
  // Such a key is never archived.
  if (!keys.has(key)) return null;
  const digest = liveKey(context.state, key, context.at)?.digest;
  return digest?.startsWith(MARK) === true && digest === markedDigest(digestOfValue(body()))
    ? { key, digest }
    : null;
}

function withoutToken({ asked }: DecisionContext, key: string): string {
  return asked?.by !== undefined && key.startsWith(`${asked.by}:`) ? key.slice(asked.by.length + 1) : key;
}
