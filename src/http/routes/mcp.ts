/** The Model Context Protocol endpoint, which exposes the fleet as tools for language models. */
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { readOnly, type Grants } from '../../mcp/grants.ts';
import type { ToolContext } from '../../mcp/tool.ts';
import type { AuditLog } from '../audit/audit-log.ts';
import { auditedAsk } from '../audit/mcp-audit.ts';
import type { Backend } from '../backend.ts';
import { isProxyUser } from '../access/proxy-sign-in.ts';
import type { Identity } from '../access/tokens.ts';
import { MIN_SEQUENCE_WAIT_MS } from '../requests/limits.ts';
import { MCP_PATH } from '../requests/problem.ts';
import { ownKey } from '../requests/writes.ts';
import { mcpHeaders } from '../schemas/header-schemas.ts';

export function addMcpRoute(
  app: FastifyInstance,
  { writes, values, reads, output, until, answers, largeBodies, shutdown }: Backend,
  audit: AuditLog | null,
): void {
  let longValues: ToolContext['longValues'] | undefined;
  app.route({
    method: ['GET', 'POST', 'DELETE'],
    url: MCP_PATH,
    // Fastify's own HEAD route fails on a Fetch API response.
    exposeHeadRoute: false,
    config: { scope: 'read', auditsOwnWrites: true, isStream: true },
    schema: { hide: true, headers: mcpHeaders },
    handler: async (request, reply) => {
      // Loaded lazily, because most servers never receive an MCP request.
      const { answerMcp, isReadingTool, LongValues } = await import('../../mcp/http.ts');
      let sequence = 0;
      const ask: ToolContext['ask'] = async (operation, body, onRepeat) => {
        const answer = await writes.ask(request, operation, body, { onRepeat });
        sequence = Math.max(sequence, answer.sequence);
        return answer.value;
      };
      const toolContext: ToolContext = {
        ask: audit === null ? ask : auditedAsk(audit, { request, reply }, ask, isReadingTool),
        readValue: (address, range) => values.readValue(address, range),
        answer: (ticket, signal) =>
          answers.until({ ticket }, signal, (bytes) => largeBodies.takeWhenFree(reply, bytes, signal)),
        output: async (id, options) => {
          // Output is read with this server's replica, which must not be behind what the leader has said.
          await until(request, MIN_SEQUENCE_WAIT_MS, () => reads.asOf.sequence >= sequence || undefined);
          return output(id, options);
        },
        longValues: (longValues ??= new LongValues()),
        proposer: request.identity?.name ?? 'http',
        keyOf: (key) => ownKey(request, key),
        closing: closingSignal(shutdown, reply),
      };
      const { identity, body: parsedBody } = request;
      const response = await answerMcp(webRequestOf(request, reply), {
        toolContext,
        grants: grantsOf(identity),
        parsedBody,
      });
      // Fastify would take the status only after the hooks, one of which audits refusals.
      void reply.code(response.status);
      // With tokens, the connection is tied to this caller's, and the package's header would offer it for further requests.
      response.headers.delete('Connection');
      return response;
    },
  });
}

function closingSignal(shutdown: Backend['shutdown'], { raw }: FastifyReply): AbortSignal {
  const closing = new AbortController();
  const listener = shutdown.onDeadline(() => closing.abort());
  if (raw.closed) listener.close();
  else raw.once('close', () => listener.close());
  return closing.signal;
}

/** Write tools require the scope `operate` or `vote`, or a token's own grants. A server without tokens is read-only over MCP. */
function grantsOf(identity: Identity | null): Grants {
  if (identity === null) return readOnly;
  const { name, scopes, teams = [], send = [], call = [] } = identity;
  const foldsCase = isProxyUser(identity) && identity.foldsCase;
  if (!scopes.includes('operate'))
    return { ...readOnly, send, call, foldsCase, teams, voter: scopes.includes('vote') ? name : null };
  return {
    submit: '*',
    send: '*',
    call: '*',
    hasApproval: false,
    propose: true,
    cancel: true,
    sendMany: true,
    voter: name,
    foldsCase,
    teams,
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
