/** Handles one Model Context Protocol request over HTTP. No state is kept between requests. */
import { createMcpHandler } from '@modelcontextprotocol/server';
import type { Grants } from './grants.ts';
import { serverOf } from './server.ts';
import type { Desk } from './tool.ts';

/** The caller has already authorised the request and parsed its body into `parsedBody`. */
export function answerMcp(
  request: Request,
  of: { readonly desk: Desk; readonly grants: Grants; readonly parsedBody: unknown },
): Promise<Response> {
  const { desk, grants, parsedBody } = of;
  return createMcpHandler(() => serverOf(desk, grants)).fetch(request, { parsedBody });
}
