/** Writes the server's OpenAPI document to the given file, for linters and client generators. */
import { writeFile } from 'node:fs/promises';
import { startHttpServer } from '../../src/index.ts';
import { startPrivateServer } from '../../src/nats/server/private-server.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';

const [, , path = 'dist/openapi.json'] = process.argv;
const nats = await startPrivateServer({ log: silentLog });
const server = await startHttpServer({ servers: nats.url, port: 0, log: silentLog });
try {
  const document: unknown = await (await fetch(`${server.url}/openapi.json`)).json();
  await writeFile(path, JSON.stringify(document, null, 2));
} finally {
  await server.close();
  await nats.stop();
}
