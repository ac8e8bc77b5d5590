/** What the runtime needs to know about the sealing beneath its bus. */
import { UNSEALED } from '../../domain/base/key-ids.ts';
import type { Bus } from '../../ports.ts';
import { bytesInMessage } from '../../domain/base/sizes.ts';

/** The id of the key that this process puts first. */
export function ownKeyOf({ sealing }: Pick<Bus, 'sealing'>): string {
  return sealing?.keyIds[0] ?? UNSEALED;
}

/** The `max_payload` of this process's server, for comparisons with that of other servers. Nothing this large may be sent. */
export function brokerLimitOf({
  payloadBytesMax,
  sealing,
}: Pick<Bus, 'payloadBytesMax' | 'sealing'>): number {
  return payloadBytesMax + (sealing === undefined ? 0 : bytesInMessage.sealing);
}
