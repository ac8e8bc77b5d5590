/**
 * The console: the web page that `make build` leaves in `dist/console`. Owns how its files are served: to everybody, since
 * they hold nothing of the fleet, under a policy that lets them load nothing from elsewhere, and compressed as they were built.
 * Names in `assets/` have a hash of their content, so those files are kept for ever; all others are asked for each time.
 */
import serveFiles from '@fastify/static';
import type { FastifyInstance, FastifyRequest } from 'fastify';
import { existsSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

const policy = [
  "default-src 'none'",
  ...['script-src', 'style-src', 'img-src', 'font-src', 'connect-src', 'worker-src'].map(
    (each) => `${each} 'self'`,
  ),
  "base-uri 'none'",
  "form-action 'none'",
  "frame-ancestors 'none'",
].join('; ');

const headers = {
  'Content-Security-Policy': policy,
  'X-Frame-Options': 'DENY',
  Vary: 'Accept-Encoding',
};

/** Beside the folder of the built code; seen from the sources, in what was built. */
const folders = ['../console', '../../dist/console'].map((each) =>
  fileURLToPath(new URL(each, import.meta.url)),
);

/** Adds a route for each file of the page, if it was built, and `/` for its `index.html`. `opened`: somebody opens the page. */
export async function serveConsole(
  app: FastifyInstance,
  opened: (request: FastifyRequest) => void,
): Promise<void> {
  // Its sources, which lie beside these, have no assets.
  const root = folders.find((each) => existsSync(`${each}/assets`));
  if (root === undefined) return;
  await app.register(async (files) => {
    files.addHook('onRoute', (route) => {
      route.config = { ...route.config, scope: 'open' };
    });
    files.addHook('onRequest', (request, reply, done) => {
      if (request.routeOptions.url === '/') opened(request);
      const isNamedByContent = request.routeOptions.url?.startsWith('/assets/') === true;
      void reply.headers({
        ...headers,
        'Cache-Control': isNamedByContent ? 'public, max-age=31536000, immutable' : 'no-cache',
      });
      done();
    });
    await files.register(serveFiles, {
      root,
      wildcard: false,
      preCompressed: true,
      globIgnore: ['**/*.{br,gz}'],
      cacheControl: false,
      // They would be made from size and time, which are the same for every release that npm has packed.
      etag: false,
      lastModified: false,
    });
  });
}
