import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { promisify } from 'node:util';
import { connect } from 'nats';
import { afterEach, describe, expect, it } from 'vitest';
import {
  startPrivateServer,
  type PrivateServer,
  type PrivateServerOptions,
} from '../../src/nats/server/private-server.ts';
import { findNatsServer } from '../../src/nats/server/server-binary.ts';
import { binary } from '../support/nats-server.ts';
import { PATIENCE_MS } from '../support/until.ts';

const cleanups: (() => Promise<void> | void)[] = [];
afterEach(async () => {
  for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
});

async function start(options: PrivateServerOptions = {}): Promise<PrivateServer> {
  const server = await startPrivateServer({ binary, ...options });
  cleanups.push(() => server.stop());
  return server;
}

function folder(): string {
  const path = mkdtempSync(join(tmpdir(), 'conclave-test-'));
  cleanups.push(() => rmSync(path, { recursive: true, force: true }));
  return path;
}

describe('a private server', () => {
  it('accepts clients as soon as it has started, says its version, and has JetStream', async () => {
    const server = await start();
    const connection = await connect({ servers: server.url });
    expect(connection.info?.version).toBe(server.version);
    expect(server.version).toBe((await findNatsServer({ binary })).version);
    expect((await (await connection.jetstreamManager()).getAccountInfo()).streams).toBe(0);
    await connection.close();
  });

  it('optionally enables the user `system`, and admits other clients without a login', async () => {
    const { url: servers } = await start({ hasSystemUser: true });
    const system = await connect({ servers, user: 'system', pass: 'system' });
    const { server } = (await system.request('$SYS.REQ.SERVER.PING', '', { timeout: PATIENCE_MS })).json<{
      server: { jetstream: boolean };
    }>();
    expect(server.jetstream).toBe(true);
    await system.close();
    const anybody = await connect({ servers });
    expect((await (await anybody.jetstreamManager()).getAccountInfo()).streams).toBe(0);
    await anybody.close();
  });

  it('writes to disk before it acknowledges, unless it is told otherwise', async () => {
    const configOf = ({ storeDir }: { readonly storeDir: string }): string =>
      readFileSync(join(storeDir, 'nats-server.conf'), 'utf8');
    const always = await start();
    expect(always.fsync).toBe('always');
    expect(configOf(always)).toMatch(/^ *sync_interval: always$/m);
    const lazy = await start({ syncAlways: false });
    expect(lazy.fsync).toBe('lazy');
    expect(configOf(lazy)).not.toContain('sync_interval');
  });

  it('removes its temporary folder, and can be stopped twice', async () => {
    const server = await start();
    expect(existsSync(join(server.storeDir, 'jetstream'))).toBe(true);
    await server.stop();
    await server.stop();
    expect(existsSync(server.storeDir)).toBe(false);
    await expect(connect({ servers: server.url, reconnect: false })).rejects.toThrow('CONNECTION_REFUSED');
  });

  it('keeps a folder that it was given, and a later server reuses it', async () => {
    const storeDir = folder();
    const first = await start({ storeDir });
    await append(first, 'one');
    await first.stop();
    const second = await start({ storeDir });
    expect(await append(second, 'two')).toBe(2);
  });

  it('keeps its port and store when killed and restarted', async () => {
    const server = await start();
    const { pid, url } = server;
    await append(server, 'one');
    await server.kill('SIGKILL');
    await server.restart();
    expect(server.url).toBe(url);
    expect(server.pid).not.toBe(pid);
    expect(await append(server, 'two')).toBe(2);
  });

  it('can be stopped while frozen', async () => {
    const server = await start();
    await server.kill('SIGSTOP');
    await server.stop();
    expect(existsSync(server.storeDir)).toBe(false);
  });

  it('refuses a folder that another server serves', async () => {
    const storeDir = folder();
    const server = await start({ storeDir });
    await expect(start({ storeDir })).rejects.toThrow(`process ${server.pid}) already serves`);
  });

  it('explains a failed start with the end of its log', async () => {
    const { port } = await start();
    const failure = await start({ port }).then(
      () => undefined,
      (error: unknown) => error,
    );
    expect(failure).toMatchObject({ code: 'NATS_SERVER_FAILED' });
    expect(String(failure)).toContain('address already in use');
  });

  it('gives advice when its binary is missing', async () => {
    const failure = await startPrivateServer({ binary: '/nowhere/nats-server' }).then(
      () => undefined,
      (error: unknown) => error,
    );
    expect(failure).toMatchObject({ code: 'NATS_SERVER_MISSING' });
    expect(String(failure)).toMatch(/\/nowhere\/nats-server.*Correct that path \(CONCLAVE_NATS_SERVER\)/);
  });

  it('exits and removes its folder when its parent ends, even by SIGKILL', async () => {
    const module = join(import.meta.dirname, '../../src/nats/server/private-server.ts');
    const script = `import { startPrivateServer } from ${JSON.stringify(module)};
      const { url, pid, storeDir } = await startPrivateServer(${JSON.stringify({ binary })});
      console.log(JSON.stringify({ url, pid, storeDir }));
      setInterval(() => {}, 60_000);`;
    const parent = spawn(process.execPath, ['--input-type=module', '-e', script], {
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    cleanups.push(() => void parent.kill('SIGKILL'));
    const [line] = (await once(createInterface({ input: parent.stdout }), 'line')) as [string];
    const { url, storeDir } = JSON.parse(line) as { url: string; storeDir: string };
    const connection = await connect({ servers: url, reconnect: false });
    parent.kill('SIGKILL');
    // The server's end is what closes the connection.
    await connection.closed();
    await untilGone(storeDir);
  });
});

/** Appends to a stream, made on first use; gives the sequence that the broker acknowledged. */
async function append(server: PrivateServer, text: string): Promise<number> {
  const connection = await connect({ servers: server.url });
  try {
    const manager = await connection.jetstreamManager();
    await manager.streams.add({ name: 'KEPT', subjects: ['kept'] });
    return (await connection.jetstream().publish('kept', new TextEncoder().encode(text))).seq;
  } finally {
    await connection.close();
  }
}

/** `rm -rf` of the watchdog runs after the connection broke; asks the shell rather than the clock. */
async function untilGone(path: string): Promise<void> {
  await promisify(execFile)('/bin/sh', ['-c', 'while [ -e "$0" ]; do sleep 0.02; done', path], {
    timeout: PATIENCE_MS,
  });
}
