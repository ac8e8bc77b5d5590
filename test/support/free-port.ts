/**
 * A TCP port of this machine that nobody listens on at the moment. It lies below the range from which the system hands out ports,
 * so no server that asks for any port takes it before the caller does. Each process walks the ports from a place of its own.
 */
import { once } from 'node:events';
import { createServer } from 'node:net';

/** Browsers and `fetch` refuse some ports up to 10080. */
const FIRST = 10_100;
const COUNT = 22_000;
/** Spreads neighbouring process ids over the range. */
const STRIDE = 7_919;
let place = process.pid * STRIDE;

export async function freePort(): Promise<number> {
  for (;;) {
    place += 1;
    const port = FIRST + (place % COUNT);
    const server = createServer().listen(port, '127.0.0.1');
    try {
      await once(server, 'listening');
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'EADDRINUSE') continue;
      throw error;
    }
    await once(server.close(), 'close');
    return port;
  }
}
