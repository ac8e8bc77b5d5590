/** Starts PostgreSQL, prints its URL or `SKIPPED`, and ends with its input. */
import { once } from 'node:events';
import { startPostgres } from '../values/support/postgres.ts';

const server = await startPostgres();
if (server !== null) process.stdout.write(`${server.url}\n`);
await once(process.stdin.resume(), 'end');
await server?.stop();
