/** The address on which a server listens. */
import { accept, refuse, type Parsed } from './parsed.ts';

/** The part of `URL` that is used here. This folder is compiled without the types of Node and of browsers. */
declare const URL: {
  canParse(text: string): boolean;
  new (text: string): {
    readonly host: string;
    readonly hostname: string;
    readonly port: string;
    readonly href: string;
  };
};

export interface ListenAddress {
  readonly host: string;
  readonly port: number;
}

/** `8201` for loopback, `0.0.0.0:8201` or `[::]:8201`. */
export function parseListenAddress(given: unknown): Parsed<ListenAddress> {
  const text = typeof given === 'string' || typeof given === 'number' ? String(given) : '';
  const address = `tcp://${/^\d+$/.test(text) ? '127.0.0.1:' : ''}${text}`;
  const url = URL.canParse(address) ? new URL(address) : null;
  return url !== null && url.href === `tcp://${url.host}` && Number(url.port) > 0
    ? accept({ host: url.hostname.replace(/^\[(.*)\]$/, '$1'), port: Number(url.port) })
    : refuse('must be a port from 1 to 65535, or address:port such as 0.0.0.0:8201');
}
