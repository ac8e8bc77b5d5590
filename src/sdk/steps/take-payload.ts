/** The agent's part in reading a payload. A type reaches it through its handler's context, so that clients do not load it. */
import { FIRST_VERSION } from '../../domain/versions/versions.ts';
import { isRecordedWork } from '../../domain/workflows/step-kinds.ts';
import { markDivergence } from '../../runtime/agent/attempts/divergence.ts';
import { deferralOf } from '../../runtime/agent/attempts/retry-later.ts';
import { workflowOf } from '../../runtime/agent/workflows/workflow-attempt.ts';
import { ConclaveError } from '../../domain/base/errors.ts';
import { errorMessage } from '../../lib/error-message.ts';
import { originKey, type PayloadOrigin } from '../../runtime/agent/attempts/payload-origin.ts';
import { readPayload, type InputRules } from '../tasks/stored-input.ts';
import type { PackedValue } from '../../values/codec.ts';
import { keptValuesOf } from './journal/value-mode.ts';

/** `readPayload` for a handler, after a wrapper's steps `outside`. Never settles if the refusal makes the task diverge. */
export function takePayload<Payload>(
  rules: InputRules<Payload>,
  sent: PackedValue,
  context: object,
  outside: Iterable<string>,
): Promise<Payload> {
  const mayBeOlder = rules.version > FIRST_VERSION || rules.migrate !== undefined;
  const origin = mayBeOlder
    ? (context as { readonly [originKey]?: () => PayloadOrigin })[originKey]?.()
    : undefined;
  if (rules.migrate === undefined && sent.json !== null) origin?.takenAsItIs?.(rules.version);
  // Any other payload is the same under both `values`, and a plain task should not pay for a workflow's attempt.
  const mayDiffer = sent.marks !== undefined || rules.migrate !== undefined;
  const kept = mayDiffer ? keptValuesOf(workflowOf(context), rules, outside) : undefined;
  const read = readPayload(kept === undefined ? rules : { ...rules, ...kept }, sent, origin?.version ?? null);
  return rules.isStrict ? read.catch((error: unknown) => divergeIfBegun(context, error)) : read;
}

/** A task that has begun may have had effects, which its parent would take for undone if it failed. */
function divergeIfBegun(context: object, cause: unknown): Promise<never> {
  const attempt = workflowOf(context);
  if (deferralOf(cause) !== null || ![...attempt.saved.values()].some(isRecordedWork)) throw cause;
  const advice =
    cause instanceof ConclaveError && cause.code === 'CONFLICT'
      ? ''
      : '; let the schema accept it, or convert it with migrate; if the code is unchanged, the schema may read the clock, so move that test into a step';
  const refusal = new ConclaveError(
    'CONFLICT',
    `the stored payload is refused: ${errorMessage(cause)}${advice}`,
    { cause },
  );
  attempt.isStrict = true;
  return attempt.fail(markDivergence(refusal, { expected: null, instead: null }));
}
