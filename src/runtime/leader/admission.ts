/**
 * What every request to a leader passes before it is looked at: its answer must go where answers belong, and its sender
 * must not have asked too much already. Who is turned away is counted, and told so unless there are too many to tell.
 */
import { problem } from '../../domain/model/errors.ts';
import type { AgentId } from '../../domain/model/ids.ts';
import type { Incoming } from '../../ports.ts';
import { RateLimiter, type RateLimits } from '../messaging/rate-limiter.ts';
import type { Leader } from './leader.ts';
import { mayAnswer } from '../messaging/respond.ts';

/** `from`: the agent that asks; null: a client, or nobody. */
export type Admission = (message: Incoming, from: AgentId | null, look: () => void) => void;

export function openAdmission(leader: Leader, limits: RateLimits): Admission {
  const { clock, rejections } = leader.options;
  const rateLimiter = new RateLimiter(clock, limits);
  const tooMuch = problem('LIMIT_REACHED', 'more is asked than can be looked at; ask less often');
  return (message, from, look) => {
    const sender = from ?? askerOf(message);
    const hearing = rateLimiter.take(sender);
    if (hearing !== 'hear') rejections.count(message.subject, tooMuch);
    if (hearing === 'ignore' || !mayAnswer(message, from, leader.options)) return;
    if (hearing === 'hear') rateLimiter.charge(sender, look);
    else leader.requestQueue.refuse(message, tooMuch);
  };
}

/** A client's answers come to subjects below one of its own: `_INBOX.x.1`, `_INBOX.x.2`. */
function askerOf({ replyTo }: Incoming): string | null {
  return replyTo === null ? null : replyTo.slice(0, replyTo.lastIndexOf('.'));
}
