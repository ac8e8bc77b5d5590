/**
 * Subscribes to one kind of message from all agents. Each message is validated once and delivered with its sender, which is taken
 * from the subject. Invalid and rate-limited messages are counted as rejected.
 */
import type { AgentId } from '../../domain/base/ids.ts';
import type { Subscription } from '../../ports.ts';
import type { MessageValidator } from '../../wire/validation/validator.ts';
import type { AgentOperation } from '../../wire/subjects.ts';
import type { RateLimiter } from './rate-limiter.ts';
import type { Dependencies } from './dependencies.ts';

export interface AgentSubscriptionOptions extends Omit<Dependencies, 'clock'> {
  /** Default: no rate limit. */
  readonly rateLimiter?: RateLimiter;
}

export function hear<T>(
  { bus, subjects, rejections, rateLimiter }: AgentSubscriptionOptions,
  operation: AgentOperation,
  validator: MessageValidator<T>,
  onMessage: (admitted: T, from: AgentId) => void,
): Subscription {
  return bus.subscribe(subjects.agent(operation, '*'), (message) => {
    const from = subjects.senderOf(message.subject);
    if (from === null || (rateLimiter !== undefined && rateLimiter.take(from) !== 'hear')) {
      rejections.count(message.subject, null);
      return;
    }
    const look = (): void => {
      const admitted = rejections.admit(validator, message);
      // Without keys, all that arrives of a sealed message is its readable copy, which is never believed.
      if (admitted !== null && !('sealed' in (admitted as object))) onMessage(admitted, from);
    };
    if (rateLimiter === undefined) look();
    else rateLimiter.charge(from, operation, look);
  });
}

/** Combines subscriptions into one that closes them in order. */
export function asOne(subscriptions: readonly Subscription[]): Subscription {
  return { close: () => subscriptions.forEach((each) => each.close()) };
}
