/** Opens the messages that a backup or a restore reads from a stream or a dump. */
import { atOnce } from '../../coroutine.ts';
import { ConclaveError } from '../../domain/base/errors.ts';
import { lockedText } from '../../domain/base/key-ids.ts';
import type { FrameBinding } from '../../sealing/frame.ts';
import { bytesOf, openSnapshot, openStored } from '../../sealing/stored.ts';
import type { Job } from './job.ts';

export type Opener = Pick<Job, 'keys' | 'fleet'>;

/** The plain bytes, which are empty if they are damaged. Throws `NO_KEY`. `what` names the message for that error. */
export function plainBytes(
  { keys, fleet }: Opener,
  bound: Omit<FrameBinding, 'fleet'>,
  data: Uint8Array,
  what: string,
): Uint8Array {
  const binding = { fleet, ...bound };
  const stored =
    bound.kind === 'snapshot' ? atOnce(openSnapshot(keys, binding, data)) : openStored(keys, binding, data);
  if (stored.kind !== 'locked') return bytesOf(stored);
  throw new ConclaveError('NO_KEY', `${what} ${lockedText(stored.keyId)}; nothing was changed`);
}
