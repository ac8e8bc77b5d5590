/**
 * HTTP probes for an agent process, in the same form as the API's: `/healthz` (the event loop runs) and `/readyz` (the agent
 * is a member that accepts work). They need no authentication and reveal nothing else.
 */
import { once } from 'node:events';
import { createServer, type Server, type ServerResponse } from 'node:http';
import { ConclaveError, invalidField } from '../../domain/base/errors.ts';
import { errorMessage } from '../../lib/error-message.ts';
import { parseListenAddress, type ListenAddress } from '../../lib/parse/listen-address.ts';
import { processWide } from '../../lib/process-wide.ts';
import type { Agent } from './agent.ts';

/** One call of `joinFleet`. Its agent is null until it has joined. */
interface Probed {
  agent: Pick<Agent, 'state'> | null;
}

interface Listener {
  readonly server: Server;
  readonly listening: Promise<unknown>;
  readonly probed: Set<Probed>;
}

/** Limit on request headers, generous for a probe. */
const REQUEST_BYTES_MAX = 4_096;

/** By address. The agents of a process share a listener, because a hot reload starts the new agent before the old one has left. */
const listeners = processWide('probeListeners', () => new Map<string, Listener>());

/**
 * Serves the probes while `join` runs, and then until its agent has ended. Throws `CONFLICT`, which names `option`, if it cannot listen on
 * the address.
 */
export async function withProbes(
  address: number | string,
  option: string,
  join: () => Promise<Agent>,
): Promise<Agent> {
  const parsed = parseListenAddress(address);
  if (!parsed.ok) throw invalidField(option, parsed.message);
  const key = `${parsed.value.host}:${parsed.value.port}`;
  const listener = listeners.get(key) ?? listen(parsed.value);
  const own: Probed = { agent: null };
  listeners.set(key, listener);
  listener.probed.add(own);
  const release = (): void => {
    listener.probed.delete(own);
    if (listener.probed.size > 0) return;
    listeners.delete(key);
    listener.server.close();
    listener.server.closeAllConnections();
  };
  try {
    await listener.listening.catch((cause: unknown) => {
      const reason = (cause as NodeJS.ErrnoException).code ?? errorMessage(cause);
      throw new ConclaveError('CONFLICT', `cannot listen on ${key} for ${option} (${reason})`, { cause });
    });
    const agent = await join();
    own.agent = agent;
    agent.ended.then(release, release);
    return agent;
  } catch (error) {
    release();
    throw error;
  }
}

function listen(address: ListenAddress): Listener {
  const probed = new Set<Probed>();
  const server = createServer({ maxHeaderSize: REQUEST_BYTES_MAX }, ({ method, url }, response) => {
    if (method !== 'GET' && method !== 'HEAD') say(response, 405, { status: 'only GET' });
    else if (url === '/healthz') say(response, 200, { status: 'ok' });
    else if (url === '/readyz') sayReady(response, probed);
    else say(response, 404, { status: 'there are /healthz and /readyz' });
  });
  // The probe server must not keep the process alive.
  server.listen(address).unref();
  return { server, probed, listening: once(server, 'listening') };
}

/** The chart state `online.active` means joined, connected and not leaving. */
function sayReady(response: ServerResponse, probed: ReadonlySet<Probed>): void {
  const reasons = [...probed].flatMap(({ agent }) => {
    if (agent === null) return 'it has not joined yet';
    return agent.state.startsWith('online.active') ? [] : `it is ${agent.state}`;
  });
  const isReady = reasons.length === 0;
  say(response, isReady ? 200 : 503, { ready: isReady, reasons });
}

function say(response: ServerResponse, status: number, body: object): void {
  response.writeHead(status, { 'Content-Type': 'application/json', 'Cache-Control': 'no-store' });
  response.end(JSON.stringify(body));
}
