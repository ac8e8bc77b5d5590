/** Starts a private nats-server. Clients load this file too, so it imports the server's code only when one starts. */
import { checkNames, type NamesOf } from '../../wire/validation/unknown-name.ts';
import type { PrivateServer, PrivateServerOptions } from './server-process.ts';

export type { PrivateServer, PrivateServerOptions, ServerDeath } from './server-process.ts';

const names: NamesOf<PrivateServerOptions> = {
  binary: true,
  port: true,
  storeDir: true,
  syncAlways: true,
  hasSystemUser: true,
  fileStoreBytesMax: true,
  startTimeoutMs: true,
  log: true,
};

/**
 * Starts a nats-server, and resolves when it is ready. Throws `NATS_SERVER_MISSING` if there is no such program. Throws
 * `NATS_SERVER_FAILED`, with the end of the server's log, if it does not start or another server already uses `storeDir`.
 */
export async function startPrivateServer(options: PrivateServerOptions = {}): Promise<PrivateServer> {
  checkNames(options, names);
  const { binary } = options;
  const { startServerProcess } = await import('./server-process.ts');
  return startServerProcess(binary, options);
}
