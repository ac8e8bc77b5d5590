/**
 * Admission control for every request to a leader: the reply subject must be permitted, and the sender must be within its rate
 * limit. A request over the limit is counted and refused, or dropped silently if the sender is far over it. A probe for the leader is
 * answered here, because it may arrive on any subject.
 */
import { leaderIsBusy } from '../../../domain/base/errors.ts';
import type { AgentId } from '../../../domain/base/ids.ts';
import type { Incoming } from '../../../ports.ts';
import { LEADER_PROBE_HEADER } from '../../../wire/messages/leader-probe.ts';
import { RateLimiter, type RateLimits } from '../../messaging/rate-limiter.ts';
import type { Leader } from '../leader.ts';
import { askerOf, mayAnswer } from '../../messaging/respond.ts';

/** `from` is the requesting agent, or null for a client or an unknown sender. */
export type Admission = (
  message: Incoming,
  from: AgentId | null,
  operation: string,
  look: () => void,
) => void;

export function openAdmission(leader: Leader, limits: RateLimits): Admission {
  const { clock, rejections } = leader.options;
  const rateLimiter = new RateLimiter(clock, limits);
  const tooMuch = leaderIsBusy('rate limit exceeded; retry later');
  return (message, from, operation, look) => {
    const sender = from ?? askerOf(message);
    const hearing = rateLimiter.take(sender);
    if (hearing !== 'hear') rejections.count(message.subject, tooMuch);
    if (hearing === 'ignore' || !mayAnswer(message, from, leader.options)) return;
    if (hearing !== 'hear') leader.requestQueue.refuse(message, tooMuch);
    else if (message.headers[LEADER_PROBE_HEADER] === undefined) rateLimiter.charge(sender, operation, look);
    else leader.requestQueue.read(message, () => ({}), true);
  };
}
