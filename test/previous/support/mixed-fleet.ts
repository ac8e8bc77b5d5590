/** Real agents of the previous release beside those of the working tree. They run the handlers of `durable-handlers.mjs`. */
import { mkdtempSync, rmSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import * as current from '../../../src/index.ts';
import { silentLog } from '../../../src/runtime/messaging/log.ts';
import { startConclave, type Running } from '../../support/command.ts';
import { oldRelease, PREVIOUS_FORMAT, PREVIOUS_RELEASE } from '../../support/old-release.ts';
import { PATIENCE_MS } from '../../support/until.ts';

/** Null in a clone that lacks its commit. */
export const release = await oldRelease();
/** Its library. */
export const old = (
  release === null ? null : createRequire(import.meta.url)(release.index)
) as typeof current;

/** Frequent snapshots and purges make each release start from the other's snapshots. */
const variables = {
  CONCLAVE_SETTINGS_SNAPSHOT_ENTRIES: '20',
  CONCLAVE_SETTINGS_SNAPSHOT_LOOK_MS: '100',
  CONCLAVE_SETTINGS_LEDGER_KEPT_MS: '0',
  CONCLAVE_SETTINGS_FORMAT_DELAY_MS: '100',
};

export interface Deployment {
  readonly version: string;
  readonly formatMax?: number;
}

export const previous: Deployment = { version: PREVIOUS_RELEASE };
/** The working tree, while the way back stays open. */
export const held: Deployment = { version: current.VERSION, formatMax: PREVIOUS_FORMAT };
export const upgraded: Deployment = { version: current.VERSION };

/** A fleet with a client of each release. Every agent has its id as a capability. */
export async function mixedFleet(
  { servers, fleet }: { servers: string; fleet: string },
  settings: Record<string, string> = {},
) {
  const address = { servers, fleet, log: silentLog };
  const client = await current.connectFleet({ ...address, timeoutMs: PATIENCE_MS });
  const oldClient = await old.connectFleet({ ...address, timeoutMs: PATIENCE_MS });
  const folder = mkdtempSync(join(tmpdir(), 'conclave-gates-'));
  onTestFinished(async () => {
    await Promise.all([client.close(), oldClient.close()]);
    rmSync(folder, { recursive: true });
  });

  const agents = new Map<string, Running>();
  const start = async (
    id: string,
    { version, formatMax }: Deployment,
    ...flags: string[]
  ): Promise<Running> => {
    const module = join(import.meta.dirname, 'durable-handlers.mjs');
    const words = ['agent', '--id', id, '--capability', id, '--slots', '8', '--module', module, ...flags];
    const agent = startConclave([...words, '--servers', address.servers, '--fleet', fleet], {
      ...(version === current.VERSION ? {} : { program: release?.command ?? '' }),
      env: {
        ...variables,
        ...settings,
        ...(formatMax === undefined ? {} : { CONCLAVE_SETTINGS_FORMAT_MAX: String(formatMax) }),
      },
    });
    agents.set(id, agent);
    await agent.line(/has joined/);
    return agent;
  };
  /** Resolves when the new process leads or stands by. */
  const replace = async (id: string, signal: NodeJS.Signals, to: Deployment): Promise<void> => {
    agents.get(id)?.signal(signal);
    await agents.get(id)?.ended;
    await start(id, to);
    await expect.poll(() => client.agent(id)).toSatisfy(({ isStandby, isLeader }) => isStandby || isLeader);
  };

  const untilFormat = (format: number) =>
    expect.poll(async () => (await client.status()).format.current).toBe(format);
  return { oldClient, folder, address, client, start, replace, untilFormat };
}
