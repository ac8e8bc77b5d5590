/**
 * Sends a request on the subject from which the leader takes the caller's name as verified. If the broker refuses that subject, the fleet
 * still gets the request, with a name that is not verified.
 */
import { obstacleOf } from '../../domain/base/errors.ts';
import type { Clock } from '../../ports.ts';
import type { Log } from '../../runtime/messaging/log.ts';

/** How long the subject is avoided after the broker has refused it. Each refusal costs a round trip, and a line in the broker's log. */
const REFUSED_MS = 60_000;

export interface VerifierParts {
  readonly clock: Clock;
  readonly log: Log;
  readonly subject: string;
}

export type Verifier = <T>(send: (isVerified: boolean) => Promise<T>) => Promise<T>;

export function verifierOf({ clock, log, subject }: VerifierParts): Verifier {
  let refusedUntil = -Infinity;
  return async (send) => {
    if (clock.now() < refusedUntil) return send(false);
    try {
      return await send(true);
    } catch (error) {
      if (obstacleOf(error) !== subject) throw error;
      refusedUntil = clock.now() + REFUSED_MS;
      log.warn(
        { subject },
        `this server may not publish on ${subject}, so submitters are not verified and can approve their own tasks; give its NATS user the role http-server`,
      );
      return send(false);
    }
  };
}
