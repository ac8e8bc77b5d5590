/**
 * Dials a server by its name as other programs do. nats.js asks DNS directly, and so ignores the hosts file, with which a drill points a
 * name of production at another server.
 */
import { lookup } from 'node:dns/promises';
import { ErrorCode } from 'nats';
import type { ServerImpl } from 'nats/lib/nats-base-client/servers.js';
import { codeOf } from '../errors.ts';

/** Tries the addresses in random order, which spreads clients over the servers of one name. Each keeps that name for TLS. */
export async function dialEachAddress(
  server: ServerImpl,
  dial: (address: unknown) => Promise<void>,
): Promise<void> {
  const failures: unknown[] = [];
  for (const address of await server.resolve({ fn: addressesOf, randomize: true })) {
    try {
      await dial(address);
      return;
    } catch (error) {
      failures.push(error);
    }
  }
  // A server often listens on only one address of `localhost`. If it rejects the login there, that is the error to report.
  throw failures.find((error) => !isUnreachable(error)) ?? failures[0];
}

async function addressesOf(name: string): Promise<string[]> {
  const found = await lookup(name, { all: true });
  return [...new Set(found.map(({ address }) => address))];
}

function isUnreachable(error: unknown): boolean {
  const refused: string = ErrorCode.ConnectionRefused;
  return codeOf(error) === refused || (error as NodeJS.ErrnoException | undefined)?.syscall === 'connect';
}
