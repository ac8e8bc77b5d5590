/** Opens the input of `conclave decode`. That comes without its subject or sequence, so its tag cannot be checked. */
import type { Command } from 'commander';
import { ConclaveError } from '../../domain/base/errors.ts';
import { lockedText } from '../../domain/base/key-ids.ts';
import { keyringOf } from '../../sdk/options/encryption-keys.ts';
import { keyIdOf, peekAtFrame } from '../../sealing/frame.ts';
import { storedFrameIn } from '../../sealing/stored.ts';
import { parseObject } from '../../wire/encoding/json.ts';
import { configure, sharedOptionsOf } from '../input/shared-options.ts';

/** The plain body. Input that is not sealed is returned as it is, and so is JSON whose key this process lacks. Throws `NO_KEY`. */
export async function unsealedInput(input: Buffer, command: Command): Promise<Buffer> {
  const stored = storedFrameIn(input);
  const inJson = parseObject(input)?.['sealed'];
  const frame = stored ?? (typeof inJson === 'string' ? Buffer.from(inJson, 'base64') : input);
  const keyId = keyIdOf(frame);
  if (keyId === null) return input;
  await configure(command, true);
  const key = keyringOf(sharedOptionsOf(command).encryption)?.get(keyId) ?? null;
  if (key === null && inJson !== undefined) return input;
  if (key === null) throw new ConclaveError('NO_KEY', `the message ${lockedText(keyId)}`);
  const plain = peekAtFrame(key, frame);
  // A message has a line of headers first.
  return stored === null ? plain.subarray(plain.indexOf('\n') + 1) : plain;
}
