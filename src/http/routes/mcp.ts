/** The fleet as tools for language models: the Model Context Protocol, for clients that speak it over HTTP. */
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { readOnly, type Grants } from '../../mcp/grants.ts';
import type { Desk } from '../../mcp/tool.ts';
import type { AskOptions } from '../../sdk/caller.ts';
import type { AnswerTo, ApiVerb } from '../../wire/verbs.ts';
import type { Backend } from '../backend.ts';
import type { Identity } from '../access/tokens.ts';
import { ownKey } from '../requests/writes.ts';

export function addMcpRoute(app: FastifyInstance, { writes }: Backend): void {
  app.route({
    method: ['GET', 'POST', 'DELETE'],
    url: '/mcp',
    config: { scope: 'read' },
    schema: { hide: true },
    handler: async (request, reply) => {
      // Read when it is first needed: most servers never are asked.
      const { answerMcp } = await import('../../mcp/http.ts');
      const desk: Desk = {
        ask: async <V extends ApiVerb>(verb: V, body: object, as?: AskOptions) =>
          (await writes.ask(request, verb, body, as)).value as AnswerTo<V>,
        proposer: request.identity?.name ?? 'http',
        keyOf: (key) => ownKey(request, key),
      };
      const { identity, body: parsedBody } = request;
      return answerMcp(webRequestOf(request, reply), { desk, grants: grantsOf(identity), parsedBody });
    },
  });
}

/** Without a token nobody has said that a model may change anything. */
function grantsOf(identity: Identity | null): Grants {
  if (identity?.scopes.includes('operate') !== true) return readOnly;
  return { submit: '*', hasApproval: false, propose: true, cancel: true, voter: identity.name };
}

/** Without its body. It is aborted when the client hangs up. */
function webRequestOf({ method, url, headers }: FastifyRequest, { raw }: FastifyReply): Request {
  const hungUp = new AbortController();
  raw.once('close', () => {
    if (!raw.writableFinished) hungUp.abort();
  });
  const texts = Object.entries(headers).flatMap(([name, value]) =>
    typeof value === 'string' ? [[name, value] as [string, string]] : [],
  );
  return new Request(new URL(url, 'http://localhost'), { method, headers: texts, signal: hungUp.signal });
}
