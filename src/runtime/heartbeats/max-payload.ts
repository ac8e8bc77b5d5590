/** The `max_payload` that members announce, and the one that an electable agent needs. */
import type { AgentId } from '../../domain/base/ids.ts';
import type { MaxPayloadOf } from '../../domain/placement/eligibility/message-size.ts';
import { defaultSettings, type Settings } from '../../domain/settings/settings.ts';
import type { DirectivesMessage } from '../../wire/messages/heartbeats.ts';
import type { ReceivedHeartbeat } from './roster.ts';
import { bytesInMessage } from '../../domain/base/sizes.ts';

export function announcedMaxPayload(roster: {
  get(id: AgentId): ReceivedHeartbeat | undefined;
}): MaxPayloadOf {
  return ({ id, incarnation }) => {
    const heartbeat = roster.get(id);
    if (heartbeat?.incarnation !== incarnation) return null;
    return (heartbeat.maxPayload ?? Infinity) - (heartbeat.keyIds === undefined ? 0 : bytesInMessage.sealing);
  };
}

/**
 * The most that the fleet's streams may hold in one message, given the leader's `max_payload`. A lower setting does not help, because older
 * entries remain, and the parts of a snapshot are as large as its writer's server allows.
 */
export function payloadToFollow({ entryBytesMax }: Settings, maxPayload: number): number {
  // An entry that is nearly full may take one more message.
  return Math.min(2 * Math.max(entryBytesMax, defaultSettings.entryBytesMax), maxPayload);
}

/** Why an agent on a server with this `max_payload` must not follow the leader's ledger; null if it may. */
export function whyCannotFollow({ entryBytesMax }: DirectivesMessage, maxPayload: number): string | null {
  const needed = 2 * entryBytesMax;
  if (needed <= maxPayload) return null;
  return (
    `this agent is no longer electable: the ledger needs a max_payload of ${needed} bytes, and its NATS server has ` +
    `${maxPayload}; raise max_payload there, then restart this agent`
  );
}
