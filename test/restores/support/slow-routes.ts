/** Delays single route connections of the shipped cluster of three, so that messages on its other connections overtake theirs. */
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { cleanUp } from '../../support/clean-up.ts';
import { freePort } from '../../support/free-port.ts';

/** Rewrites the copied files in `folder`. A connection pauses for `delayMsOf(text)` before it passes on that text. */
export async function delayRoutes(folder, delayMsOf) {
  const nodes = [];
  for (const name of ['a', 'b', 'c']) {
    const port = await freePort();
    nodes.push({ name, port, proxy: await startProxy(port, delayMsOf) });
  }
  const routes = nodes.map(({ proxy }) => `"nats://route:secret@${proxy}"`).join(', ');
  for (const { name, port, proxy } of nodes) {
    const cluster = readFileSync(join(folder, 'cluster.conf'), 'utf8')
      .replace('$NATS_ROUTE_LISTEN', `127.0.0.1:${port}\n  advertise: "${proxy}"`)
      .replace('$NATS_ROUTES', `[${routes}]`)
      .replace('$NATS_ROUTE_PASSWORD', 'secret');
    const file = join(folder, `${name}.conf`);
    writeFileSync(file, readFileSync(file, 'utf8').replace('include cluster.conf', cluster));
  }
}

async function startProxy(port, delayMsOf) {
  async function* delayed(chunks) {
    for await (const chunk of chunks) {
      const delayMs = delayMsOf(chunk.toString('latin1'));
      if (delayMs > 0) await sleep(delayMs);
      yield chunk;
    }
  }
  const server = createServer({ noDelay: true }, (near) => {
    const far = connect({ host: '127.0.0.1', port, noDelay: true });
    const close = () => [near, far].forEach((socket) => socket.destroy());
    pipeline(near, delayed, far, close);
    pipeline(far, delayed, near, close);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  cleanUp(() => server.close());
  return `127.0.0.1:${server.address().port}`;
}
