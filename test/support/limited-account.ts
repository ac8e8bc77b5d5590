/** nats-servers in operator mode with one account that has the limits of a hosted service. They end with the test. */
import { connect, type JetStreamManager, credsAuthenticator } from 'nats';
import { cleanUp } from './clean-up.ts';
import { freePort } from './free-port.ts';
import { makeOperator } from './operator.ts';
import { startRawServer, type RawServer } from './raw-server.ts';
import { PATIENCE_MS, until } from './until.ts';

/** How to connect and log in. */
export interface Access {
  readonly servers: string[];
  readonly creds?: string;
}

/** A server with this configuration. */
export async function serverWith(config: string): Promise<RawServer> {
  const server = await startRawServer(config);
  cleanUp(() => server.stop());
  return server;
}

/** `limits`: fields of the account JWT's limits. `jetstream`: more lines for the server's JetStream block. */
export async function limitedAccount(limits: object, jetstream = ''): Promise<Access> {
  const operator = makeOperator({}, limits);
  const { url } = await serverWith(
    `${operator.config}\njetstream { store_dir: "$FOLDER/js"\n${jetstream}\n}`,
  );
  return { servers: [url], creds: operator.user('u').creds };
}

/** The same on a cluster of three. Resolves when JetStream answers. */
export async function limitedCluster(limits: object, jetstream = ''): Promise<Access> {
  const operator = makeOperator({}, limits);
  const ports = [await freePort(), await freePort(), await freePort()];
  const routes = JSON.stringify(ports.map((port) => `nats://127.0.0.1:${port}`));
  const servers = await Promise.all(
    ports.map((port) =>
      serverWith(
        `server_name: n${port}\n${operator.config}\njetstream { store_dir: "$FOLDER/js"\n${jetstream}\n}\n` +
          `cluster { name: trio, listen: "127.0.0.1:${port}", routes: ${routes} }`,
      ),
    ),
  );
  const access = { servers: servers.map(({ url }) => url), creds: operator.user('u').creds };
  await until(() =>
    managed(access, (manager) => manager.getAccountInfo(), 500).then(
      () => true,
      () => false,
    ),
  );
  return access;
}

/** Uses JetStream's API on a connection of its own. */
export async function managed<T>(
  { servers, creds }: Access,
  use: (manager: JetStreamManager) => Promise<T>,
  timeout = PATIENCE_MS,
): Promise<T> {
  const login = creds === undefined ? {} : { authenticator: credsAuthenticator(Buffer.from(creds)) };
  const nc = await connect({ servers, ...login });
  try {
    return await use(await nc.jetstreamManager({ checkAPI: false, timeout }));
  } finally {
    await nc.close();
  }
}
