/** Answers requests that match no route: 404, or 405 with the methods that the path allows. */
import type { FastifyInstance, FastifyRequest } from 'fastify';
import { ConclaveError } from '../../domain/base/errors.ts';
import { HttpError } from './problem.ts';

/** Call after the access checks and before adding routes. */
export function refuseUnknownRoutes(app: FastifyInstance): void {
  const methods = new Map<string, Set<string>>();
  app.addHook('onRoute', ({ url, method }) => {
    for (const each of [method].flat()) methods.getOrInsertComputed(url, () => new Set()).add(each);
  });
  // Runs before body parsing, so that an invalid body does not mask the 404 or 405.
  app.addHook('preParsing', (request, reply, _body, done) => {
    if (!request.is404) {
      done();
      return;
    }
    const path = pathOf(request);
    const allowed = methods.get(path) ?? [...methods].find(([url]) => patternOf(url).test(path))?.[1];
    if (allowed === undefined) {
      done(new ConclaveError('NOT_FOUND', `there is no ${path}; see /docs`));
      return;
    }
    const names = [...allowed].sort().join(', ');
    void reply.header('Allow', names);
    done(new HttpError('METHOD_NOT_ALLOWED', `${path} takes ${names}`));
  });
}

function pathOf(request: FastifyRequest): string {
  return request.url.split('?', 1)[0] ?? '';
}

/** Converts `/a/:b` to a regular expression. Wildcards are not supported: the API has none. */
function patternOf(url: string): RegExp {
  const literals = url.split(/:\w+/).map((literal) => RegExp.escape(literal));
  return new RegExp(`^${literals.join('[^/]+')}$`);
}
