/** How a type reads a payload that other code may have written. Its handlers and the check before a deployment share these rules. */
import { invalidField } from '../../domain/base/errors.ts';
import { errorMessage } from '../../lib/error-message.ts';
import type { PayloadOrigin } from '../../runtime/agent/attempts/payload-origin.ts';
import { type PackedValue, codecFor } from '../../values/codec.ts';
import type { KeptDefaults } from '../../values/kept-defaults.ts';
import type { Definition } from './definition.ts';

/** Applies `migrate` and the schema. Rejects if either refuses the payload. */
export function readPayload(
  rules: Definition,
  sent: PackedValue,
  fromVersion: PayloadOrigin['version'],
  defaults?: KeptDefaults,
): Promise<unknown> {
  const receive = (value: PackedValue): Promise<unknown> => {
    const validate = (): Promise<unknown> =>
      codecFor(rules, 'payload').receive(rules.payload, value, 'payload');
    return defaults?.receive('payload', rules.payload, value.json, validate) ?? validate();
  };
  return rules.migrate === undefined ? receive(sent) : migrated(rules, sent, fromVersion).then(receive);
}

/** The converted payload is packed like a submitted one, so that the schema sees no difference. */
export async function migrated(
  rules: Definition,
  sent: PackedValue,
  fromVersion: PayloadOrigin['version'],
): Promise<PackedValue> {
  if (rules.migrate === undefined || (fromVersion !== null && fromVersion >= rules.version)) return sent;
  try {
    const codec = codecFor(rules, 'payload');
    return codec.write(await rules.migrate(codec.read(sent, 'payload'), fromVersion), 'payload');
  } catch (cause) {
    throw Object.assign(invalidField('payload', `cannot be migrated: ${errorMessage(cause)}`), { cause });
  }
}
