/** Starts the nats-server of `conclave up`, on the default port if that is free. */
import { accessSync, constants } from 'node:fs';
import { createServer } from 'node:net';
import { ConclaveError } from '../../domain/base/errors.ts';
import { startServerProcess, type PrivateServer } from '../../nats/server/server-process.ts';
import { UP_SERVER_NAME } from '../../wire/up-names.ts';
import type { Configuration } from '../config/configuration.ts';
import { loggerOf } from '../output/logger.ts';
import { withFolder } from '../input/named-files.ts';
import type { SharedOptions } from '../input/shared-options.ts';

export const DEFAULT_PORT = 4_222;

/** Throws `INVALID` for an unusable folder, `NATS_SERVER_FAILED` for a port in use, or the server's own error. */
export async function startLocalServer(
  configuration: Configuration,
  shared: SharedOptions,
): Promise<PrivateServer> {
  const port = configuration.value('up.port');
  const dir = configuration.value('up.dir');
  const binary = configuration.value('natsServer');
  if (dir !== undefined) withFolder(dir, () => accessSync(dir, constants.W_OK));
  if (port !== undefined && !(await isFree(port))) {
    throw new ConclaveError(
      'NATS_SERVER_FAILED',
      `port ${port} is in use; choose another --port, or none for a free one`,
    );
  }
  const log = loggerOf(shared, 'nats-server');
  const start = (chosen?: number): Promise<PrivateServer> =>
    startServerProcess(binary, {
      serverName: UP_SERVER_NAME,
      port: chosen,
      storeDir: dir,
      hasSystemUser: true,
      log,
    });
  return port === undefined ? onUsualPort(DEFAULT_PORT, start) : start(port);
}

/** Starts on the usual port, or on a free one if that is in use or is taken during the start. */
export async function onUsualPort<Server>(
  usual: number,
  start: (port?: number) => Promise<Server>,
): Promise<Server> {
  if (!(await isFree(usual))) return start();
  try {
    return await start(usual);
  } catch (error) {
    if (await isFree(usual)) throw error;
    return start();
  }
}

/** Whether the port can be bound on 127.0.0.1. */
export function isFree(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const probe = createServer();
    probe.once('error', () => resolve(false));
    probe.listen(port, '127.0.0.1', () => {
      probe.close(() => resolve(true));
    });
  });
}
