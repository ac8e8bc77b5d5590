/**
 * Where browsers find this server when a proxy stands before it: another origin, perhaps with a path below which it is
 * published. The proxy may take that path away or leave it; requests are understood either way.
 */
import type { FastifyInstance } from 'fastify';
import { invalidField } from '../../domain/model/errors.ts';

export interface PublicUrl {
  readonly origin: string;
  /** Like `/conclave`; empty: there is none. */
  readonly path: string;
}

export const PUBLIC_URL_ALLOWED = 'like https://ops.example.org/conclave';

/** Throws `INVALID` naming `publicUrl`. */
export function publicUrlOf(text: string): PublicUrl {
  if (!isPublicUrl(text)) throw invalidField('publicUrl', `must be ${PUBLIC_URL_ALLOWED}, not ${text}`);
  const { origin, pathname } = new URL(text);
  return { origin, path: pathname.replace(/\/+$/, '') };
}

/** The API has its own path, and could not be told from a proxy's. */
export function isPublicUrl(text: string): boolean {
  return (
    /^https?:\/\/[^/@?#]+(\/[\w.~-]+)*\/?$/.test(text) &&
    URL.canParse(text) &&
    !/\/coordination\/?$/.test(text)
  );
}

/** The address of a request without the path that a proxy has left in it. */
export function withoutPublicPath(url: string, { path }: PublicUrl): string {
  return path !== '' && url.startsWith(`${path}/`) ? url.slice(path.length) : url;
}

/** Addresses that are told begin with the path, and without its last slash the page is sent on to it. */
export function publishBelow(app: FastifyInstance, path: string): void {
  app.addHook('onSend', (_request, reply, _payload, done) => {
    const location = reply.getHeader('Location');
    if (typeof location === 'string' && location.startsWith('/coordination/'))
      void reply.header('Location', `${path}${location}`);
    done();
  });
  app.get(path, { schema: { hide: true }, config: { scope: 'open' } }, (_request, reply) =>
    reply.redirect(`${path}/`, 308),
  );
}
