/**
 * graphile-worker on a PostgreSQL that commits to disk, tuned as its docs advise for many short jobs: a local queue in each
 * process, and batched completions. This file has both the client and the worker process.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { SLOTS, type Contestant } from './contestant.ts';
import { packageOf, startPostgres } from './programs.ts';
import { resultFor } from './values.ts';
import { startWorkers, tellDone } from './workers.ts';

/** The parts of `graphile-worker` that this file uses. It is not a dependency. */
interface GraphileWorker {
  readonly makeWorkerUtils: (options: object) => Promise<Utils>;
  readonly run: (options: object) => Promise<unknown>;
  readonly Logger: new (logsFor: () => () => void) => object;
}
interface Job {
  readonly id: string;
}
interface Utils {
  migrate(): Promise<void>;
  withPgClient(use: (client: Client) => Promise<unknown>): Promise<unknown>;
  addJobs(jobs: readonly object[]): Promise<readonly Job[]>;
  release(): Promise<void>;
}

/** The parts of `pg` that this file uses. */
interface Postgres {
  readonly Pool: new (options: object) => Pool;
}
interface Pool extends Client {
  on(event: 'connect', listen: (client: Client) => void): void;
  on(event: 'error', listen: (error: Error) => void): void;
}
interface Client {
  query: (query: Query, ...rest: readonly unknown[]) => Promise<unknown>;
}
interface Query {
  readonly text?: string;
  readonly values?: readonly (string | readonly string[])[];
}

const ROLE = 'graphile-worker';
/** Per process. */
const CONNECTIONS = 10;

/** Throws `Missing`. */
export async function startGraphileWorker(): Promise<Contestant> {
  const { exports, version } = packageOf('graphile-worker');
  const { makeWorkerUtils } = exports as GraphileWorker;
  const postgres = await startPostgres();
  const connectionString = `postgres://bench@127.0.0.1:${postgres.port}/postgres`;
  const utils = await makeWorkerUtils({ connectionString });
  await utils.migrate();
  await utils.withPgClient((client) =>
    client.query({ text: 'create table results (id bigint, result text)' }),
  );
  const workers = await startWorkers(fileURLToPath(import.meta.url), [ROLE, connectionString]);
  return {
    name: `graphile-worker ${version} on PostgreSQL ${postgres.version}`,
    work: async (payloads) => {
      const jobs = await utils.addJobs(payloads.map((payload) => ({ identifier: 'work', payload })));
      await workers.done(jobs.map(({ id }) => id));
    },
    tally: () => workers.tally(),
    close: async () => {
      await workers.end();
      await utils.release();
      await postgres.stop();
    },
  };
}

async function serve(connectionString: string): Promise<void> {
  const { run, Logger } = packageOf('graphile-worker').exports as GraphileWorker;
  const { Pool } = packageOf('pg').exports as Postgres;
  const pgPool = new Pool({ connectionString, max: CONNECTIONS });
  const tell = tellDone();
  const results = new Map<string, unknown>();
  const store = resultStore(pgPool);
  const work = (payload: unknown, { job }: { readonly job: Job }): Promise<unknown> | undefined => {
    const result = resultFor(payload);
    if (result === null) return undefined;
    results.set(job.id, result);
    return store(job.id, result);
  };
  const done = (id: string): void => {
    tell(id, results.get(id));
    results.delete(id);
  };
  pgPool.on('connect', (client) => tellCommitted(client, done));
  pgPool.on('error', (error) => {
    console.error(error.message);
    process.exit(1);
  });
  await run({
    pgPool,
    logger: new Logger(() => quiet),
    taskList: { work },
    preset: {
      worker: {
        concurrentJobs: SLOTS,
        localQueue: { size: SLOTS },
        completeJobBatchDelay: 0,
        failJobBatchDelay: 0,
      },
    },
  });
  process.send?.('ready');
}

/** graphile-worker keeps no results, so handlers insert them: one statement for all results of an event loop turn. */
function resultStore(pool: Pool): (id: string, result: unknown) => Promise<unknown> {
  const values: string[] = [];
  let inserted: Promise<unknown> = Promise.resolve();
  const insert = (): Promise<unknown> => {
    const rows = Array.from({ length: values.length / 2 }, (_, i) => `($${2 * i + 1}, $${2 * i + 2})`);
    return pool.query({ text: `insert into results values ${rows.join()}`, values: values.splice(0) });
  };
  return (id, result) => {
    if (values.length === 0) inserted = nextTurn().then(insert);
    values.push(id, JSON.stringify(result));
    return inserted;
  };
}

/**
 * Its own events fire before a completion is written, so a job counts as done only when the statement that deletes it has
 * committed.
 */
function tellCommitted(client: Client, tell: (id: string) => void): void {
  const query = client.query.bind(client);
  client.query = async (what, ...rest) => {
    const answer = await query(what, ...rest);
    if (what.text?.startsWith('delete from') === true)
      for (const id of [what.values?.[0] ?? []].flat()) tell(id);
    return answer;
  };
}

function quiet(): void {
  // Otherwise it logs a line for each job.
}

const [role, connectionString = ''] = process.argv.slice(2);
if (role === ROLE) await serve(connectionString);
