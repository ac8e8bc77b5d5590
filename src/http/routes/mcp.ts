/** The Model Context Protocol endpoint, which exposes the fleet as tools for language models. */
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { readOnly, type Grants } from '../../mcp/grants.ts';
import type { ToolContext } from '../../mcp/tool.ts';
import type { Backend } from '../backend.ts';
import type { Identity } from '../access/tokens.ts';
import { MIN_SEQUENCE_WAIT_MS } from '../requests/limits.ts';
import { ownKey } from '../requests/writes.ts';
import { mcpHeaders } from '../schemas/header-schemas.ts';

export function addMcpRoute(
  app: FastifyInstance,
  { writes, values, reads, output, until, answers, largeBodies }: Backend,
): void {
  app.route({
    method: ['GET', 'POST', 'DELETE'],
    url: '/mcp',
    config: { scope: 'read' },
    schema: { hide: true, headers: mcpHeaders },
    handler: async (request, reply) => {
      // Loaded lazily, because most servers never receive an MCP request.
      const { answerMcp } = await import('../../mcp/http.ts');
      let sequence = 0;
      const toolContext: ToolContext = {
        ask: async (operation, body) => {
          const answer = await writes.ask(request, operation, body);
          sequence = Math.max(sequence, answer.sequence);
          return answer.value;
        },
        readValue: (address, range) => values.readValue(address, range),
        answer: (ticket, signal) =>
          answers.until({ ticket }, signal, (bytes) => largeBodies.takeWhenFree(reply, bytes, signal)),
        output: async (id, options) => {
          // Output is read with this server's replica, which must not be behind what the leader has said.
          await until(request, MIN_SEQUENCE_WAIT_MS, () => reads.asOf.sequence >= sequence || undefined);
          return output(id, options);
        },
        proposer: request.identity?.name ?? 'http',
        keyOf: (key) => ownKey(request, key),
      };
      const { identity, body: parsedBody } = request;
      return answerMcp(webRequestOf(request, reply), { toolContext, grants: grantsOf(identity), parsedBody });
    },
  });
}

/** Write tools require a token with the scope `operate`, or with its own grants. A server without tokens is read-only over MCP. */
function grantsOf(identity: Identity | null): Grants {
  if (identity?.scopes.includes('operate') !== true)
    return { ...readOnly, send: identity?.send ?? [], call: identity?.call ?? [] };
  return {
    submit: '*',
    send: '*',
    call: '*',
    hasApproval: false,
    propose: true,
    cancel: true,
    voter: identity.name,
  };
}

/** Converts to a Fetch API request without a body, aborted when the client disconnects. */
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
