/** DBOS on a PostgreSQL that commits to disk. It is a library, so its workflows run in this process, called directly. */
import { checkResult, STEPS, type DurableContestant } from './durable.ts';
import { packageOf, startPostgres } from './programs.ts';

/** The parts of `@dbos-inc/dbos-sdk` that this file uses. */
interface Library {
  readonly DBOS: {
    setConfig(config: object): void;
    registerWorkflow<Result>(run: () => Promise<Result>, config: { name: string }): () => Promise<Result>;
    runStep<Result>(run: () => Promise<Result>, config: { name: string }): Promise<Result>;
    launch(): Promise<void>;
    shutdown(): Promise<void>;
  };
}

/** Throws `Missing`. */
export async function startDbos(): Promise<DurableContestant> {
  const { exports, version } = packageOf('@dbos-inc/dbos-sdk');
  const { DBOS } = exports as Library;
  const postgres = await startPostgres();
  const steps = async (): Promise<number> => {
    let count = 0;
    for (let i = 0; i < STEPS; i += 1)
      count += await DBOS.runStep(() => Promise.resolve(1), { name: `step${i}` });
    return count;
  };
  const workflow = DBOS.registerWorkflow(steps, { name: 'steps' });
  DBOS.setConfig({
    name: 'bench',
    systemDatabaseUrl: `postgres://bench@127.0.0.1:${postgres.port}/postgres`,
    systemDatabasePoolSize: 20,
    runAdminServer: false,
    enableOTLP: false,
    tracingEnabled: false,
    logLevel: 'error',
  });
  await DBOS.launch();
  return {
    name: `DBOS ${version} on PostgreSQL ${postgres.version}`,
    workflow: async () => checkResult(await workflow()),
    actors: {},
    close: async () => {
      await DBOS.shutdown();
      await postgres.stop();
    },
  };
}
