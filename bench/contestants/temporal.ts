/**
 * Temporal's development server, and one process with a worker of its TypeScript SDK. A step is an activity or a local activity, an actor
 * is a workflow that stays open, and a call is an update. This file has both the client and the worker's process.
 */
import { randomUUID } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { getOrMake } from '../../src/lib/get-or-make.ts';
import { hasOnlyLoopback } from '../isolation.ts';
import { endProcess, startProcess } from '../processes.ts';
import { SLOTS } from './contestant.ts';
import {
  checkResult,
  CONTEXT_BYTES,
  EventCounts,
  INSTANCES,
  randomText,
  STEPS,
  type Actors,
  type ActorState,
  type DurableContestant,
} from './durable.ts';
import { Missing, packageOf, rivalsFolder, startTemporalServer } from './programs.ts';

/** The parts of `@temporalio/client` that this file uses. */
interface ClientLibrary {
  readonly Connection: { connect(options: object): Promise<{ close(): Promise<void> }> };
  readonly Client: new (options: object) => { readonly workflow: WorkflowClient };
}
interface WorkflowClient {
  execute(type: string, options: object): Promise<unknown>;
  start(type: string, options: object): Promise<WorkflowHandle>;
}
interface WorkflowHandle {
  executeUpdate(name: string): Promise<unknown>;
  query(name: string): Promise<ActorState>;
}

/** The parts of `@temporalio/worker`. */
interface WorkerLibrary {
  readonly Runtime: { install(options: object): void };
  readonly DefaultLogger: new (level: string) => object;
  readonly NativeConnection: { connect(options: object): Promise<object> };
  readonly Worker: { create(options: object): Promise<{ run(): Promise<void> }> };
}

/** The parts of `@temporalio/workflow`. */
interface WorkflowLibrary {
  proxyActivities(options: object): Activities;
  proxyLocalActivities(options: object): Activities;
  defineUpdate(name: string): object;
  defineQuery(name: string): object;
  setHandler(definition: object, handler: () => unknown): void;
  condition(isMet: () => boolean): Promise<void>;
}
interface Activities {
  one(): Promise<number>;
}

interface Temporal {
  readonly name: string;
  /** The same server and worker, once with activities and once with local activities. */
  readonly forSteps: readonly DurableContestant[];
  readonly forCalls: DurableContestant;
  close(): Promise<void>;
}

const ROLE = 'temporal-worker';
const taskQueue = 'bench';

/** Throws `Missing`. */
export async function startTemporal(): Promise<Temporal> {
  // Its server opens further ports of its own choice, and can check for updates.
  if (!hasOnlyLoopback())
    throw new Missing('Temporal runs only in a network namespace, and none can be made here');
  const { Client, Connection } = packageOf('@temporalio/client').exports as ClientLibrary;
  const server = await startTemporalServer();
  const address = `127.0.0.1:${server.port}`;
  const worker = await startProcess(fileURLToPath(import.meta.url), [ROLE, address]);
  const connection = await Connection.connect({ address, channelArgs: { 'grpc.enable_http_proxy': 0 } });
  const client = new Client({ connection }).workflow;
  const sideOf = (how: string, type: string): DurableContestant => ({
    name: `Temporal ${server.version} with ${how}, on its development server`,
    workflow: async () => checkResult(await client.execute(type, { taskQueue, workflowId: randomUUID() })),
    actors: {},
    close,
  });
  const close = async (): Promise<void> => {
    await connection.close();
    await endProcess(worker);
    await server.stop();
  };
  return {
    name: `Temporal ${server.version}, its development server on SQLite`,
    forSteps: [sideOf('local activities', 'localActivities'), sideOf('activities', 'activities')],
    forCalls: { ...sideOf('updates', 'activities'), actors: { methods: actorsOf(client) } },
    close,
  };
}

/** The first call starts the workflow, which the warm-up has done before any turn counts. */
function actorsOf(client: WorkflowClient): Actors {
  const counts = new EventCounts();
  const handles = new Map<number, Promise<WorkflowHandle>>();
  const handleOf = (instance: number): Promise<WorkflowHandle> =>
    getOrMake(handles, instance, () =>
      client.start('counter', {
        taskQueue,
        workflowId: `counter-${instance}`,
        args: [randomText(CONTEXT_BYTES.small)],
      }),
    );
  return {
    request: (instance) => counts.add(instance, async () => (await handleOf(instance)).executeUpdate('add')),
    check: () => counts.check('small', async (instance) => (await handleOf(instance)).query('read')),
  };
}

/** The worker bundles the text of this function, so it may use nothing but its parameters. */
function workflowsOf(library: WorkflowLibrary, steps: number) {
  const timeout = { startToCloseTimeout: '1 minute' };
  const stepsOf = (activities: Activities) => async (): Promise<number> => {
    let count = 0;
    for (let i = 0; i < steps; i += 1) count += await activities.one();
    return count;
  };
  return {
    activities: stepsOf(library.proxyActivities(timeout)),
    localActivities: stepsOf(library.proxyLocalActivities(timeout)),
    counter: (text: string): Promise<void> => {
      const state = { text, count: 0 };
      library.setHandler(library.defineUpdate('add'), () => (state.count += 1));
      library.setHandler(library.defineQuery('read'), () => state);
      return library.condition(() => false);
    },
  };
}

async function work(address: string): Promise<void> {
  process.on('disconnect', () => process.exit(0));
  const { DefaultLogger, NativeConnection, Runtime, Worker } = packageOf('@temporalio/worker')
    .exports as WorkerLibrary;
  Runtime.install({
    logger: new DefaultLogger('ERROR'),
    telemetryOptions: { logging: { filter: { core: 'ERROR', other: 'ERROR' } } },
    shutdownSignals: [],
  });
  // The bundler finds the SDK from the folder of this file.
  const workflowsPath = join(rivalsFolder, 'temporal-workflows.js');
  writeFileSync(
    workflowsPath,
    `module.exports = (${workflowsOf.toString()})(require('@temporalio/workflow'), ${STEPS});\n`,
  );
  const worker = await Worker.create({
    connection: await NativeConnection.connect({ address }),
    taskQueue,
    workflowsPath,
    activities: { one: () => Promise.resolve(1) } satisfies Activities,
    // No actor is replayed for lack of capacity.
    maxCachedWorkflows: 2 * INSTANCES,
    maxConcurrentWorkflowTaskExecutions: SLOTS,
    maxConcurrentActivityTaskExecutions: SLOTS,
    maxConcurrentLocalActivityExecutions: SLOTS,
  });
  process.send?.('ready');
  await worker.run();
}

const [role, address = ''] = process.argv.slice(2);
if (role === ROLE) await work(address);
