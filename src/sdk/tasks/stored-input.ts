/** How a type reads a payload that other code may have written. Its handlers and the check before a deployment share these rules. */
import { invalidField } from '../../domain/base/errors.ts';
import { errorMessage } from '../../lib/error-message.ts';
import type { PayloadOrigin } from '../../runtime/agent/attempts/payload-origin.ts';
import type { StandardSchema } from '../../values/standard-schema.ts';
import { type PackedValue, type TemporalOption, codecFor } from '../../values/codec.ts';

/** The options of a type that decide whether it takes a stored payload or message. */
export interface InputRules<Payload = unknown> {
  readonly version: number;
  readonly values: 'exact' | undefined;
  readonly temporal?: TemporalOption;
  readonly isStrict: boolean;
  readonly payload: StandardSchema<unknown, Payload> | null;
  readonly messages: StandardSchema | null;
  readonly migrate: ((payload: unknown, fromVersion: number | null) => unknown) | undefined;
}

/** Applies `migrate` and the schema. Rejects if either refuses the payload. */
export function readPayload<Payload>(
  rules: InputRules<Payload>,
  sent: PackedValue,
  fromVersion: PayloadOrigin['version'],
): Promise<Payload> {
  const receive = (value: PackedValue): Promise<Payload> =>
    codecFor(rules, 'payload').receive(rules.payload, value, 'payload');
  return rules.migrate === undefined ? receive(sent) : migrated(rules, sent, fromVersion).then(receive);
}

/** The converted payload is packed like a submitted one, so that the schema sees no difference. */
async function migrated(
  rules: InputRules,
  sent: PackedValue,
  fromVersion: PayloadOrigin['version'],
): Promise<PackedValue> {
  if (fromVersion !== null && fromVersion >= rules.version) return sent;
  try {
    const codec = codecFor(rules, 'payload');
    return codec.write(await rules.migrate?.(codec.read(sent, 'payload'), fromVersion), 'payload');
  } catch (cause) {
    throw Object.assign(invalidField('payload', `cannot be migrated: ${errorMessage(cause)}`), { cause });
  }
}
