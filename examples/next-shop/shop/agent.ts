/** Runs the handlers in the process of Next.js. If this module is evaluated again, the new agent replaces the old one. */
import { joinFleet } from 'conclave';
import { cartHandler, checkoutHandler, loungeHandler } from './handlers.ts';
import { services } from './services.ts';

await joinFleet({
  servers: process.env.NATS_URL,
  id: process.env.AGENT_ID ?? 'shop',
  tasks: [cartHandler, loungeHandler, checkoutHandler(services)],
}).catch((error: unknown) => {
  if (process.env.NODE_ENV === 'development') throw error;
  // After an error here, `next start` stays up and answers every request with status 500. End it, so that its supervisor starts it again.
  console.error(error);
  process.exit(1);
});
