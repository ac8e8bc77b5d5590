/** The default ports of `conclave up`, and the fallback when they are taken. */
import { once } from 'node:events';
import { createServer } from 'node:net';
import { expect, test } from 'vitest';
import { onUsualPort } from '../../../src/cli/up/local-server.ts';
import { freePort } from '../../support/free-port.ts';

test('falls back to another port if the default port is taken at the last moment', async () => {
  const usual = await freePort();
  const rival = createServer();
  const start = async (port = 0): Promise<number> => {
    if (port !== usual) return port;
    rival.listen(port, '127.0.0.1');
    await once(rival, 'listening');
    throw new Error(`port ${port} is in use`);
  };
  expect(await onUsualPort(usual, start)).toBe(0);
  expect(await onUsualPort(usual, start)).toBe(0);
  rival.close();
});

test('does not try another port after other errors', async () => {
  const tried: number[] = [];
  const start = async (port = 0): Promise<never> => {
    tried.push(port);
    throw new Error('the disk is full');
  };
  const usual = await freePort();
  await expect(onUsualPort(usual, start)).rejects.toThrow('the disk is full');
  expect(tried).toEqual([usual]);
});
