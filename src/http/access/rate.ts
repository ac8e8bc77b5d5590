/** Limits requests per second for each client, identified by token name or else by IP address. */
import rateLimit from '@fastify/rate-limit';
import type { FastifyInstance } from 'fastify';
import { ConclaveError } from '../../domain/base/errors.ts';
import { RATED_CLIENTS_MAX } from '../requests/limits.ts';

/** Call before adding routes. */
export async function limitRate(app: FastifyInstance, perSecond: number): Promise<void> {
  await app.register(rateLimit, {
    max: perSecond,
    timeWindow: 1_000,
    cache: RATED_CLIENTS_MAX,
    keyGenerator: ({ identity, ip }) => (identity === null ? `at ${ip}` : `of ${identity.name}`),
    errorResponseBuilder: () =>
      new ConclaveError(
        'LIMIT_REACHED',
        `rate limit exceeded: at most ${perSecond} requests per second per client`,
      ),
  });
}
