/** Certificate files are read before each dial, so a handshake never waits for them. */
import { execFileSync } from 'node:child_process';
import { closeSync, copyFileSync, openSync, writeFileSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { describe, expect, test } from 'vitest';
import { openNatsPorts } from '../../src/nats/ports.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { hasOpenssl, makeCertificates } from '../support/certificates.ts';
import { cleanUp } from '../support/clean-up.ts';
import { startRawServer } from '../support/raw-server.ts';
import { startTcpProxy } from '../support/tcp-proxy.ts';
import { until } from '../support/until.ts';

async function disconnected(handshakeFirst) {
  const configOf = ({ ca, server: { cert, key } }) =>
    `tls { cert_file: "${cert}", key_file: "${key}", ca_file: "${ca}", verify: true, handshake_first: ${handshakeFirst} }`;
  const made = makeCertificates();
  cleanUp(() => made.remove());
  const server = await startRawServer(configOf(made));
  cleanUp(() => server.stop());
  const proxy = await startTcpProxy(server, { isRaw: true });
  cleanUp(() => proxy.stop());
  const tls = { caFile: made.ca, certFile: made.client.cert, keyFile: made.client.key, handshakeFirst };
  const ports = await openNatsPorts({
    servers: proxy.url,
    tls,
    fleet: 'shop',
    role: 'client',
    id: 'ada',
    log: silentLog,
  });
  cleanUp(() => ports.close());
  const { serverId } = ports.bus;
  proxy.cut();
  await until(() => !ports.bus.isOnline);
  const expectReconnect = async () => {
    proxy.heal();
    await until(() => ports.bus.isOnline);
    expect(ports.bus.serverId).toBe(serverId);
  };
  return { tls, made, expectReconnect, serveWith: (others) => server.reload(configOf(others)) };
}

describe.skipIf(!hasOpenssl())('a process with certificate files (needs openssl)', () => {
  test.each([false, true])('reconnects while its thread pool is busy (TLS first: %s)', async (isFirst) => {
    const { tls, expectReconnect } = await disconnected(isFirst);
    // Opening a pipe takes a thread until the pipe has a writer.
    const pipe = `${tls.caFile}.pipe`;
    execFileSync('mkfifo', [pipe]);
    const readers = Array.from({ length: Number(process.env.UV_THREADPOOL_SIZE ?? 4) }, () => open(pipe));
    cleanUp(async () => {
      const writer = openSync(pipe, 'r+');
      for (const reader of readers) await (await reader).close();
      closeSync(writer);
    });
    await expectReconnect();
  });

  test('reconnects with rotated files', async () => {
    const { tls, expectReconnect, serveWith } = await disconnected(false);
    const next = makeCertificates();
    cleanUp(() => next.remove());
    await serveWith(next);
    copyFileSync(next.ca, tls.caFile);
    copyFileSync(next.client.cert, tls.certFile);
    copyFileSync(next.client.key, tls.keyFile);
    await expectReconnect();
  });

  test.each(['empty', 'of another certificate'])(
    'keeps the previous files while the key is %s',
    async (kind) => {
      const { tls, made, expectReconnect } = await disconnected(false);
      if (kind === 'empty') writeFileSync(tls.keyFile, '');
      else copyFileSync(made.server.key, tls.keyFile);
      await expectReconnect();
    },
  );
});
