/** The client for pages, routes and actions. `next build` imports it too, and needs no NATS. */
import { lazyFleet } from 'conclave';

export const fleet = lazyFleet({ servers: process.env.NATS_URL, timeoutMs: 10_000 });
