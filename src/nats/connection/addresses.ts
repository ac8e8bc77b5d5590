/**
 * Dials a server by its name as other programs do. nats.js asks DNS directly, and so ignores the hosts file, with which a drill points a
 * name of production at another server.
 */
import { lookup } from 'node:dns/promises';
import { ErrorCode } from 'nats';
import type { Server } from 'nats/lib/nats-base-client/core.js';
import { codeOf } from '../errors.ts';

/** A host and port, with the name that its certificate must have. */
export interface ServerAddress extends Server {
  /** Advertised by the cluster, and not configured. */
  readonly gossiped?: boolean;
}

/** Tries the addresses in random order, which spreads clients over the servers of one name. Each keeps that name for TLS. */
export async function dialEachAddress(
  server: ServerAddress,
  dial: (address: ServerAddress) => Promise<void>,
): Promise<void> {
  const failures: unknown[] = [];
  for (const address of await resolveServer(server)) {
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

export function resolveServer(server: ServerAddress): Promise<ServerAddress[]> {
  return server.resolve({ fn: addressesOf, randomize: true });
}

async function addressesOf(name: string): Promise<string[]> {
  const found = await lookup(name, { all: true });
  return [...new Set(found.map(({ address }) => address))];
}

function isUnreachable(error: unknown): boolean {
  const refused: string = ErrorCode.ConnectionRefused;
  return codeOf(error) === refused || (error as NodeJS.ErrnoException | undefined)?.syscall === 'connect';
}
