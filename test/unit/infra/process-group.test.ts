/** `make mutants` runs its tests as a process group, so that the servers of a test that was cut short do not stay. */
import { once } from 'node:events';
import { createServer, type AddressInfo, type Socket } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { runAsGroup } from '../../support/process-group.ts';

test.each([
  ['exits', 'process.exit(3)', 3],
  ['is killed', 'process.kill(process.pid, 9)', null],
])('a child ends when the program that has started it %s', async (_, ending, exitCode) => {
  const server = createServer().listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const childEnded = once(server, 'connection').then(([socket]) =>
    once((socket as Socket).resume(), 'close'),
  );
  const child = `net.connect(${(server.address() as AddressInfo).port}, '127.0.0.1', () => console.log())`;
  const program = `child_process.spawn(process.execPath, ['-e', "${child}"]).stdout.on('data', () => ${ending})`;

  expect(await runAsGroup([process.execPath, '-e', program], {})).toEqual({ exitCode, hasTimedOut: false });
  await childEnded;
});

test('a program is killed at its timeout', async () => {
  expect(await runAsGroup(['sleep', '600'], { timeout: 1 })).toEqual({ exitCode: null, hasTimedOut: true });
});
