/**
 * Restate with one partition, and one process for its services. Workflows are handlers of a plain service, the cheapest form that
 * journals its steps; actors are virtual objects. This file has both the client and the service's process.
 */
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { connect, createServer, type ClientHttp2Session, type IncomingHttpStatusHeader } from 'node:http2';
import { text } from 'node:stream/consumers';
import { setTimeout as delay } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { freePort } from '../../test/support/free-port.ts';
import type { DelayingProxy } from '../delaying-proxy.ts';
import { hasOnlyLoopback } from '../isolation.ts';
import { endProcess, startProcess } from '../processes.ts';
import { PATIENCE_MS } from './contestant.ts';
import {
  checkResult,
  CONTEXT_BYTES,
  EventCounts,
  randomText,
  STEP_WAIT_MS,
  STEPS,
  type Actors,
  type ActorSize,
  type ActorState,
  type DurableContestant,
} from './durable.ts';
import { Missing, packageOf, startRestateServers } from './programs.ts';

/** The parts of `@restatedev/restate-sdk` that this file uses. */
interface Library {
  service(definition: Definition): object;
  object(definition: Definition): object;
  readonly RestatePromise: { all(promises: readonly Promise<unknown>[]): Promise<unknown[]> };
  createEndpointHandler(options: { services: readonly object[]; logger: () => void }): () => void;
}
interface Definition {
  readonly name: string;
  readonly handlers: Readonly<Record<string, (context: Context) => Promise<unknown>>>;
}
interface Context {
  run<Result>(name: string, run: () => Result): Promise<Result>;
  sleep(ms: number): Promise<void>;
  request(): { readonly headers: ReadonlyMap<string, string> };
  serviceClient(service: { name: string }): { nothing(): Promise<unknown> };
  get<Value>(name: string): Promise<Value | null>;
  set(name: string, value: unknown): void;
}

const ROLE = 'restate-services';
const SDK = '@restatedev/restate-sdk';
const START_TRIES = 600;
const CLUSTER_SETTLES_MS = 20_000;

export interface RestateOptions {
  /** Default 1. */
  readonly nodes?: 1 | 3;
  /** Carries the connections of the client and of the service, and those between the nodes. Default: they are direct. */
  readonly proxy?: DelayingProxy;
}

/** Throws `Missing`. */
export async function startRestate({ nodes = 1, proxy }: RestateOptions = {}): Promise<DurableContestant> {
  // Whatever its settings, it checks for updates and opens a UDP socket on every interface.
  if (!hasOnlyLoopback())
    throw new Missing('Restate runs only in a network namespace, and none can be made here');
  packageOf(SDK);
  const ports = { admin: await freePort(), services: await freePort() };
  const portTo = async (port: number): Promise<number> => (await proxy?.portTo(port)) ?? port;
  const server = await startRestateServers(ports.admin, nodes, portTo);
  const services = await startProcess(fileURLToPath(import.meta.url), [ROLE, String(ports.services)]);
  await register({ ...ports, services: await portTo(ports.services) });
  const session = connect(`http://127.0.0.1:${await portTo(server.port)}`);
  // A new cluster takes its nodes for alive only after some seconds, and then moves the partition. No request should meet that.
  if (nodes > 1) await delay(CLUSTER_SETTLES_MS);
  const small = actorsOf(session, 'small');
  return {
    name: `Restate ${server.version}${nodes === 1 ? '' : ` on ${nodes} nodes`}`,
    workflow: async () => checkResult(await post(session, '/steps/run')),
    waitingWorkflow: async () => checkResult(await post(session, '/steps/wait')),
    longWorkflow: async (count) => checkResult(await post(session, '/steps/long', { count }), count),
    fanOut: async (count) => checkResult(await post(session, '/steps/fanOut', { count }), count),
    actors: {
      small,
      methods: small,
      'keyed methods': { ...small, request: small.keyedRequest },
      large: actorsOf(session, 'large'),
    },
    close: async () => {
      session.destroy();
      await endProcess(services);
      await server.stop();
    },
  };
}

function actorsOf(
  session: ClientHttp2Session,
  size: ActorSize,
): Actors & { keyedRequest: Actors['request'] } {
  const counts = new EventCounts();
  const add = (instance: number, headers = {}) =>
    counts.add(instance, () => post(session, `/${size}/${instance}/add`, headers));
  const read = (instance: number) => post(session, `/${size}/${instance}/read`) as Promise<ActorState>;
  return {
    request: (instance) => add(instance),
    keyedRequest: (instance) => add(instance, { 'idempotency-key': randomUUID() }),
    check: () => counts.check(size, read),
  };
}

/** The admin API refuses requests until the server has provisioned itself. */
async function register({
  admin,
  services,
}: {
  readonly admin: number;
  readonly services: number;
}): Promise<void> {
  const request = {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ uri: `http://127.0.0.1:${services}` }),
  };
  for (let tries = 0; tries < START_TRIES; tries += 1) {
    const response = await fetch(`http://127.0.0.1:${admin}/deployments`, request).catch(() => null);
    if (response?.ok === true) return;
    await delay(100);
  }
  throw new Error('Restate did not accept the services');
}

async function post(session: ClientHttp2Session, path: string, more = {}): Promise<unknown> {
  const stream = session.request({ ':method': 'POST', ':path': path, ...more }, { endStream: true });
  stream.setTimeout(PATIENCE_MS, () => stream.destroy(new Error(`Restate did not answer ${path}`)));
  const [headers] = (await once(stream, 'response')) as [IncomingHttpStatusHeader];
  const body = await text(stream);
  if (headers[':status'] !== 200) throw new Error(`Restate answered ${path} with ${body}`);
  return JSON.parse(body);
}

async function runSteps(context: Context, work: () => number | Promise<number>): Promise<number> {
  let count = 0;
  for (let i = 0; i < STEPS; i += 1) count += await context.run(`step${i}`, work);
  return count;
}

function countIn(context: Context): number {
  return Number(context.request().headers.get('count'));
}

async function runLong(context: Context): Promise<number> {
  let count = 0;
  for (let i = 0, waits = countIn(context); i < waits; i += 1) {
    count += await context.run(`step${i}`, () => 1);
    await context.sleep(1);
  }
  return count;
}

/** The state is one value, as a statechart's context is. */
function counterOf(size: ActorSize): Definition {
  const add = async (context: Context): Promise<number> => {
    const stored = await context.get<ActorState>('context');
    const count = (stored?.count ?? 0) + 1;
    context.set('context', { text: stored?.text ?? firstText, count });
    return count;
  };
  const firstText = randomText(CONTEXT_BYTES[size]);
  return { name: size, handlers: { add, read: (context) => context.get('context') } };
}

async function serve(port: number): Promise<void> {
  const library = packageOf(SDK).exports as Library;
  const services = [
    library.service({
      name: 'steps',
      handlers: {
        run: (context) => runSteps(context, () => 1),
        wait: (context) => runSteps(context, () => delay(STEP_WAIT_MS, 1)),
        long: runLong,
        nothing: () => Promise.resolve(null),
        fanOut: async (context) => {
          const client = context.serviceClient({ name: 'steps' });
          const calls = Array.from({ length: countIn(context) }, () => client.nothing());
          return (await library.RestatePromise.all(calls)).length;
        },
      },
    }),
    library.object(counterOf('small')),
    library.object(counterOf('large')),
  ];
  const server = createServer(library.createEndpointHandler({ services, logger: () => undefined }));
  await once(server.listen(port, '127.0.0.1'), 'listening');
  process.on('disconnect', () => process.exit(0));
  process.send?.('ready');
}

const [role, port] = process.argv.slice(2);
if (role === ROLE) await serve(Number(port));
