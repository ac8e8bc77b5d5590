/** The summary that `conclave up` prints once the fleet runs: its addresses, and one next step. */
import type { HttpServer } from '../../http/options.ts';
import type { PrivateServer } from '../../nats/server/private-server.ts';
import type { AgentProcess } from './agent-processes.ts';
import type { Configuration } from '../config/configuration.ts';
import { loginPaths } from '../config/keys.ts';
import { DEFAULT_PORT } from './local-server.ts';
import { DEFAULT_HTTP_PORT } from '../../http/default-port.ts';
import { counted } from '../../lib/counted.ts';
import { colors, compose, type Printable } from '../output/styled.ts';
import { DEFAULT_FLEET, DEFAULT_SERVERS } from '../../sdk/options/defaults.ts';

export function summaryOf(of: {
  readonly configuration: Configuration;
  readonly server: PrivateServer;
  readonly started: readonly AgentProcess[];
  readonly leader: { readonly id: string; readonly term: number };
  readonly http: HttpServer | undefined;
}): { readonly document: object; readonly text: Printable } {
  const { configuration, server, leader } = of;
  const fleet = configuration.value('fleet');
  const agents = of.started.map(({ id, pid }) => ({ id, pid }));
  const http = of.http?.url ?? null;
  const isTemporary = !configuration.isGiven('up.dir');
  // The port differs from the default although none was configured, so the default was in use.
  const isFallback = !configuration.isGiven('up.port') && server.port !== DEFAULT_PORT;
  const isHttpFallback = !configuration.isGiven('http.port') && of.http?.port !== DEFAULT_HTTP_PORT;
  const { url, version, storeDir, pid } = server;
  const document = {
    kind: 'up',
    servers: url,
    fleet,
    leader: leader.id,
    term: leader.term,
    http,
    agents,
    server: { pid, version, dir: storeDir, isTemporary },
  };
  const kept = isTemporary ? 'removed at the end' : 'kept';
  const portNote = isFallback
    ? compose`\n             (port ${DEFAULT_PORT} is in use, so commands need --servers)`
    : '';
  const httpNote = isHttpFallback ? ` (port ${DEFAULT_HTTP_PORT} is in use)` : '';
  const where = addressWords(configuration, url);
  const text = [
    ...(http === null ? [] : [compose`console      ${colors.bold(http)}${httpNote}`]),
    compose`nats-server  ${version} at ${url}, data in ${storeDir} (${kept})${portNote}`,
    compose`fleet        ${fleet}, with ${counted(agents.length, 'agent')}`,
    '',
    'Next, run a task from another terminal:',
    compose`  ${colors.bold(`conclave submit echo --payload '"hello"' --wait${where}`)}`,
    '',
    'Press Ctrl-C to stop everything.',
  ];
  return { document, text };
}

/** The options that a command needs to reach this fleet, each with a leading space. Empty for the defaults. */
export function addressWords(configuration: Configuration, url: string): string {
  const fleet = configuration.value('fleet');
  const needsNoLogin = isElsewhere(configuration);
  return [
    ...(url === DEFAULT_SERVERS && !needsNoLogin ? [] : [` --servers ${url}`]),
    ...(fleet === DEFAULT_FLEET ? [] : [` --fleet ${fleet}`]),
    ...(needsNoLogin ? [' --no-context --no-login'] : []),
  ].join('');
}

/** Whether the user's configuration names servers, credentials or a domain, which commands for this fleet must not use. */
function isElsewhere(configuration: Configuration): boolean {
  return ['servers' as const, ...loginPaths].some((path) => configuration.isGiven(path));
}
