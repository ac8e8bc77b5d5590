/**
 * Serves the console that `make build` leaves in `dist/console`. The files hold no fleet data, so they need no token. They are
 * served precompressed, under a content security policy that forbids loading from other origins. Files in `assets/` have
 * content hashes in their names and are cached indefinitely; the others are fetched every time.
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

/** The built console, relative to the built code and relative to the sources. */
const folders = ['../console', '../../dist/console'].map((each) =>
  fileURLToPath(new URL(each, import.meta.url)),
);

/** Adds a route for each console file, if it was built, and `/` for `index.html`. Calls `opened` for each request to `/`. */
export async function serveConsole(
  app: FastifyInstance,
  opened: (request: FastifyRequest) => void,
): Promise<void> {
  // The first candidate may be the console's source folder, which has no `assets`.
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
      // Both would derive from size and modification time, and npm gives the files of every release the same time.
      etag: false,
      lastModified: false,
    });
  });
}
