/** The address on which a server listens. */
import { accept, refuse, type Parsed } from './parsed.ts';

export interface ListenAddress {
  readonly host: string;
  readonly port: number;
}

/** `8201` for loopback, `0.0.0.0:8201` or `[::]:8201`. */
export function parseListenAddress(given: unknown): Parsed<ListenAddress> {
  const text = typeof given === 'string' || typeof given === 'number' ? String(given) : '';
  const found = /^(?:(?<host>[\w.-]+|\[[\da-fA-F:]+\]):)?(?<port>\d{1,5})$/.exec(text)?.groups;
  const port = Number(found?.['port']);
  return port >= 1 && port <= 65_535
    ? accept({ host: (found?.['host'] ?? '127.0.0.1').replace(/^\[(.*)\]$/, '$1'), port })
    : refuse('must be a port from 1 to 65535, or address:port such as 0.0.0.0:8201');
}
