/** A server's name means what it means to other programs, so that a drill which redirects the name never dials production. */
import dns from 'node:dns';
import { syncBuiltinESMExports } from 'node:module';
import { connect } from 'nats';
import { expect, test, vi } from 'vitest';
import { openNatsPorts } from '../../src/nats/ports.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { cleanUp } from '../support/clean-up.ts';
import { startRawServer } from '../support/raw-server.ts';
import { startTcpProxy } from '../support/tcp-proxy.ts';
import { until } from '../support/until.ts';

function replace(object, name, implementation) {
  const spy = vi.spyOn(object, name).mockImplementation(implementation);
  syncBuiltinESMExports();
  cleanUp(() => {
    spy.mockRestore();
    syncBuiltinESMExports();
  });
  return spy;
}

async function started(config) {
  const server = await startRawServer(config);
  cleanUp(() => server.stop());
  return server;
}

async function open(url, login = {}) {
  const servers = url.replace('127.0.0.1', 'localhost');
  const ports = await openNatsPorts({
    servers,
    fleet: 'default',
    role: 'client',
    id: 'ada',
    log: silentLog,
    ...login,
  });
  cleanUp(() => ports.close());
  return ports;
}

test('DNS is not asked for a name of the hosts file, also at a reconnect after the program has used nats.js', async () => {
  const queries = ['resolve4', 'resolve6'].map((name) => replace(dns, name, (_, done) => done(null, [])));
  const server = await started('');
  const proxy = await startTcpProxy(server);
  cleanUp(() => proxy.stop());
  const { bus } = await open(proxy.url);
  await (await connect({ servers: server.url })).close();
  proxy.cut();
  await until(() => !bus.isOnline);
  proxy.heal();
  await until(() => bus.isOnline);
  for (const query of queries) expect(query).not.toHaveBeenCalled();
});

test('every address is tried, and one without a server does not hide a rejected login', async () => {
  const { url } = await started('authorization { token: secret }');
  const lookup = replace(dns.promises, 'lookup', () =>
    Promise.resolve([{ address: '::1' }, { address: '127.0.0.1' }]),
  );
  // The order of the addresses is random.
  for (let i = 0; i < 10; i += 1) {
    expect((await open(url, { token: 'secret' })).bus.isOnline).toBe(true);
    await expect(open(url, { token: 'wrong' })).rejects.toMatchObject({ code: 'FORBIDDEN' });
  }
  expect(lookup).toHaveBeenCalledWith('localhost', { all: true });
});

test('an unknown name is reported as such', async () => {
  const { url } = await started('');
  replace(dns.promises, 'lookup', () =>
    Promise.reject(Object.assign(new Error('no name'), { code: 'ENOTFOUND' })),
  );
  await expect(open(url)).rejects.toMatchObject({
    code: 'NO_NATS',
    message: expect.stringContaining('ENOTFOUND'),
  });
});
