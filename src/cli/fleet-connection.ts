/** A command's connection to its fleet. The SDK is loaded lazily, so that help and usage errors are immediate. */
import type { Command } from 'commander';
import type { ConnectOptions, Fleet } from '../index.ts';
import { withPlace } from './config/source.ts';
import { ConclaveError } from '../domain/base/errors.ts';
import type { Log } from '../runtime/messaging/log.ts';
import type { Printable } from './output/styled.ts';
import { printAnswer, printWarnings } from './output/terminal.ts';
import { sharedOptionsOf, type SharedOptions } from './input/shared-options.ts';
import { unmatchedNames, type NamedChoice, type NameSource } from '../wire/validation/unmatched-names.ts';

/** The context of a connected command. */
export interface Connected {
  readonly fleet: Fleet;
  readonly shared: SharedOptions;
  /** Prints the answer: the document with --json, else the text. */
  readonly print: (document: unknown, text: () => Printable) => void;
  /** Warns of each name that the fleet does not know. Call it after a pause, or a filter that matched nothing. */
  readonly warnOfUnknown: (choice: NamedChoice) => Promise<void>;
}

/** Wraps a command action in a fleet connection. `act` also receives the command's arguments and options. */
export function onFleet<Args extends unknown[]>(act: (connected: Connected, ...args: Args) => Promise<void>) {
  return function (this: Command, ...args: Args): Promise<void> {
    return withFleet(this, (connected) => act(connected, ...args));
  };
}

/** Connects, lets `use` do its work, and closes. Throws what either throws. */
export async function withFleet<T>(command: Command, use: (connected: Connected) => Promise<T>): Promise<T> {
  const shared = sharedOptionsOf(command);
  const { connectFleet } = await import('../sdk/connect.ts');
  const fleet = await connectFleet(await connectOptionsOf(shared, 'conclave', { isLogLazy: true }));
  try {
    const source: NameSource = {
      tasks: (query) => fleet.tasks(query),
      agents: async () => ({ agents: await fleet.agents(), next: null }),
    };
    const warnOfUnknown = async (choice: NamedChoice): Promise<void> =>
      printWarnings(shared.isJson, await unmatchedNames(choice, source));
    return await use({
      fleet,
      shared,
      warnOfUnknown,
      print: (document, text) => printAnswer(shared.isJson, document, text),
    });
  } finally {
    await fleet.close();
  }
}

export async function connectOptionsOf(
  shared: SharedOptions,
  id: string,
  { isLogLazy = false } = {},
): Promise<ConnectOptions & { readonly log: Log }> {
  const { lazyLoggerOf, loggerOf } = await import('./output/logger.ts');
  const { servers, onlyGivenServers, fleet, timeoutMs, login, encryption, sync, settings } = shared;
  await checkLogin(shared);
  const log = isLogLazy ? lazyLoggerOf(shared, id) : loggerOf(shared, id);
  return { servers, onlyGivenServers, fleet, timeoutMs, settings, ...login, ...encryption, ...sync, log };
}

/** Validates the credentials, adding to each error the source of the bad value. */
async function checkLogin({ login, loginSources }: SharedOptions): Promise<void> {
  const { libraryAuth } = await import('../nats/connection/credentials.ts');
  try {
    libraryAuth(login);
  } catch (error) {
    if (!(error instanceof ConclaveError)) throw error;
    throw withPlace(error, (field) => loginSources[field] ?? null);
  }
}
