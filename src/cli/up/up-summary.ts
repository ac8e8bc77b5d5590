/** The summary that `conclave up` prints once the fleet runs: addresses, leader, and commands to try. */
import type { HttpServer } from '../../http/options.ts';
import type { PrivateServer } from '../../nats/server/private-server.ts';
import type { AgentProcess } from './agent-processes.ts';
import type { Configuration } from '../config/configuration.ts';
import { loginPaths } from '../config/keys.ts';
import { DEFAULT_PORT } from './local-server.ts';
import { DEFAULT_HTTP_PORT } from '../../http/default-port.ts';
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
  const names = agents.map((agent) => `${agent.id} (process ${agent.pid})`).join(', ');
  const kept = isTemporary ? 'removed at the end' : 'kept';
  const portNote = isFallback
    ? compose`\n             (port ${DEFAULT_PORT} is in use, so commands need --servers)`
    : '';
  const httpNote = isHttpFallback ? ` (port ${DEFAULT_HTTP_PORT} is in use)` : '';
  const openWords =
    of.http === undefined || of.http.port === DEFAULT_HTTP_PORT ? '' : ` --port ${of.http.port}`;
  const text = [
    ...(http === null
      ? []
      : [
          compose`${colors.bold('console')}      ${colors.bold(http)}${httpNote}, in a browser: \`conclave open${openWords}\``,
          '',
        ]),
    compose`${colors.bold('nats-server')}  ${version} at ${colors.bold(url)}, data in ${storeDir} (${kept})${portNote}`,
    compose`${colors.bold('agents')}       ${names}`,
    compose`${colors.bold('fleet')}        ${fleet}: ${colors.green(leader.id)} leads, term ${leader.term}`,
    '',
    'Try in another terminal:',
    ...tries(configuration, url, agents.find(({ id }) => id === leader.id)?.pid).map((line) => `  ${line}`),
    ...(http === null ? [] : curls(http).map((line) => `  ${line}`)),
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

function curls(http: string): string[] {
  const { port } = new URL(http);
  const api = `localhost:${port}/coordination`;
  const json = "-H 'Content-Type: application/json'";
  return [
    `curl -X POST ${api}/tasks ${json} -d '{"task_type":"scan","priority":9,"target":"192.168.1.100"}'`,
    `curl '${api}/tasks?status=pending'`,
    `curl -X POST ${api}/election/trigger`,
    `curl -X POST ${api}/consensus/propose ${json} -d '{"proposal_type":"policy_change","description":"Increase detection threshold","data":{"threshold":0.95}}'`,
    `${http}/docs   # in a browser: the whole API`,
  ];
}

function tries(configuration: Configuration, url: string, leaderPid: number | undefined): string[] {
  const where = addressWords(configuration, url);
  const needsNoLogin = isElsewhere(configuration);
  const isNatsDefault = url === DEFAULT_SERVERS && !needsNoLogin;
  const nats = isNatsDefault ? 'nats' : `nats -s ${url}${needsNoLogin ? ' --no-context' : ''}`;
  return [
    `conclave agents${where}`,
    `conclave submit scan --payload '{"path":"/etc"}' --wait${where}`,
    `conclave propose policy_change --data '{"threshold":0.95}' --wait${where}`,
    `${nats} sub 'conclave.>'`,
    `${nats} req conclave.${configuration.value('fleet')}.api.submit '{"type":"echo"}'`,
    ...(leaderPid === undefined
      ? []
      : [`kill -9 ${leaderPid}   # the leader: another one takes over; then \`conclave verify${where}\``]),
  ];
}
