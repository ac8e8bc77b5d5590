/** What an HTTP server shows and logs while NATS or the ledger is unavailable. */
import { afterEach, expect, test } from 'vitest';
import { joinFleet, startHttpServer, type HttpServer, type JoinOptions } from '../../src/index.ts';
import { startPrivateServer, type PrivateServer } from '../../src/nats/server/private-server.ts';
import { silentLog, type Log } from '../../src/runtime/messaging/log.ts';
import { binary } from '../support/nats-server.ts';
import { until } from '../support/until.ts';
import { patientSettings } from '../support/patient-settings.ts';

const ends: (() => Promise<void>)[] = [];

afterEach(async () => {
  for (const end of ends.splice(0).reverse()) await end();
});

interface Site {
  readonly nats: PrivateServer;
  readonly http: HttpServer;
  /** Warnings and errors of the HTTP server. */
  readonly said: readonly string[];
}

async function open(): Promise<Site> {
  const nats = await startPrivateServer({ binary });
  ends.push(() => nats.stop());
  const settings = { heartbeatIntervalMs: 200 };
  // The server alone would find the agents silent. If the leader could too, a stall just before the outage would be in the ledger.
  const { suspectAfterIntervals, deadAfterIntervals } = patientSettings;
  const options: Partial<JoinOptions> = {
    servers: nats.url,
    settings: { ...settings, suspectAfterIntervals, deadAfterIntervals },
    handleSignals: false,
    log: silentLog,
  };
  for (const id of ['ada', 'bob', 'cyd']) {
    const agent = await joinFleet({ ...options, id });
    ends.push(() => agent.leave());
  }
  const said: string[] = [];
  const say = (_: object, message: string): void => void said.push(message);
  const log: Log = { ...silentLog, warn: say, error: say };
  const http = await startHttpServer({ servers: nats.url, settings, port: 0, log });
  ends.push(() => http.close());
  return { nats, http, said };
}

async function get(http: HttpServer, path: string): Promise<Record<string, unknown>> {
  return (await (await fetch(http.url + path)).json()) as Record<string, unknown>;
}

test('a NATS outage is blamed on the connection, not on agents, and its start and end are logged once', async () => {
  const { nats, http, said } = await open();
  const status = (): Promise<Record<string, unknown>> => get(http, '/coordination/status');
  await until(async () => (await status())['health'] === 'healthy');
  await nats.kill('SIGKILL');
  await until(async () => (await status())['health'] === 'unhealthy');
  // Many times as long as agents may be silent.
  await new Promise((resolve) => setTimeout(resolve, 3_000));
  expect(await status()).toMatchObject({
    reasons: [expect.stringMatching(/^the connection to NATS is down/)],
    agents: { alive: 3, suspect: 0, dead: 0 },
  });
  expect(await get(http, '/readyz')).toEqual({
    ready: false,
    reasons: [expect.stringMatching(/^the connection to NATS is down/)],
  });
  expect(await (await fetch(`${http.url}/metrics`)).text()).toMatch(/^conclave_connected 0$/m);
  expect(said).toEqual([expect.stringMatching(/^the connection to NATS is lost: no server responds/)]);
  await nats.restart();
  await until(async () => (await status())['health'] === 'healthy');
  expect(said.slice(1)).toEqual(['the connection to NATS is restored']);
});
