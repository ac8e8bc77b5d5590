/** Audits the tools that write. MCP answers 200 whatever comes of a tool, and may do so before the tool has run. */
import { problemOf } from '../../domain/base/errors.ts';
import { isRecord } from '../../domain/base/fields.ts';
import type { ToolContext } from '../../mcp/tool.ts';
import { isRead } from '../../wire/operations.ts';
import type { Exchange } from '../requests/writes.ts';
import type { AuditLog } from './audit-log.ts';
import { callerOf, pathOf, loggableIn } from './audited-fields.ts';

const ofRequest = ['id', 'type', 'name', 'proposal', 'decision'];

/**
 * Wraps `ask`, so that each write gets a line. If the request calls a tool that does not only read, and nothing is sent to the leader, the
 * outcome is `NOT_RUN`: the tool was not granted, its input was refused, or the person has not confirmed it.
 */
export function auditedAsk(
  audit: AuditLog,
  { request, reply }: Exchange,
  ask: ToolContext['ask'],
  isReadingTool: (name: string) => boolean,
): ToolContext['ask'] {
  const tools = toolsIn(request.body).filter((name) => !isReadingTool(name));
  if (tools.length === 0) return ask;
  const caller = callerOf(request, request.socket.remoteAddress ?? null);
  const action = `mcp.${tools.length === 1 ? tools.join() : 'batch'}`;
  const write = (target: object, outcome: string): void =>
    audit.write({ ...caller, action, method: request.method, path: pathOf(request), target, outcome });
  let writes = 0;
  reply.raw.once('close', () => {
    if (writes < tools.length && reply.statusCode < 400) write({}, 'NOT_RUN');
  });
  return async (operation, body, onRepeat) => {
    // A tool counts with a dry run before it asks the person.
    if (isRead(operation) || (body as { readonly dryRun?: unknown }).dryRun === true)
      return ask(operation, body);
    writes += 1;
    const target = { operation, ...loggableIn(body, ofRequest) };
    try {
      const answer = await ask(operation, body, onRepeat);
      write({ ...target, ...loggableIn(answer, ['id', 'ids']) }, 'ok');
      return answer;
    } catch (error) {
      write(target, problemOf(error).code);
      throw error;
    }
  };
}

/** The tools that a JSON-RPC message, or a batch of them, calls. */
function toolsIn(body: unknown): string[] {
  return [body]
    .flat()
    .filter(isRecord)
    .flatMap(({ method, params }) => {
      const { name } = loggableIn(params, ['name']);
      return method === 'tools/call' && typeof name === 'string' ? [name] : [];
    });
}
