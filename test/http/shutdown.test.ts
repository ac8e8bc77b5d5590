/** A server that is closed answers the requests that it has taken. */
import { expect, test } from 'vitest';
import { until } from '../support/until.ts';
import { root, withSites, type Called, type Site } from './site.ts';

const open = withSites();

function proposeAndWait(site: Site): Promise<Called> {
  const json = { proposal_type: 'deploy', description: 'x', timeout_seconds: 600 };
  return site.call(`${root}/consensus/propose?wait=true`, { json });
}

async function untilProposed(site: Site): Promise<void> {
  await until(async () => (await site.call(`${root}/consensus/proposals`)).body['total'] === 1);
}

test('readiness fails, new requests are refused, and a request in flight is answered', async () => {
  let approve = (): void => undefined;
  const decision = new Promise<'approve'>((resolve) => {
    approve = () => resolve('approve');
  });
  const site = await open({ agents: [{ id: 'a', vote: () => decision }] });
  const waiting = proposeAndWait(site);
  await untilProposed(site);
  const closed = site.http.close();

  const [ready, alive, refused] = await Promise.all([
    site.call('/readyz'),
    site.call('/healthz'),
    site.call(`${root}/tasks`, { json: { task_type: 'x' } }),
  ]);
  approve();
  expect(ready).toMatchObject({ status: 503, body: { reasons: ['the server is shutting down'] } });
  expect(alive.status).toBe(200);
  expect(refused).toMatchObject({ status: 503, body: { code: 'CLOSED' } });
  expect(refused.headers.get('Retry-After')).toBe('1');
  expect(await waiting).toMatchObject({ status: 201, body: { status: 'approved' } });
  await closed;
  expect((await site.agents[0]?.fleet.tasks())?.total).toBe(0);
});

test('every task that was stored under load is answered', async () => {
  const site = await open({ agents: [{ id: 'a' }] });
  let answered = 0;
  const submit = (): Promise<Called | null> =>
    site.call(`${root}/tasks`, { json: { task_type: 'x' } }).catch(() => null);
  const callers = Array.from({ length: 8 }, async () => {
    while ((await submit())?.status === 201) answered += 1;
  });
  await until(() => answered >= 20);
  await site.http.close();
  await Promise.all(callers);
  expect((await site.agents[0]?.fleet.tasks())?.total).toBe(answered);
});

test('requests that outlast the grace period get the current state', async () => {
  const vote = (): Promise<never> => new Promise(() => undefined);
  const site = await open({ agents: [{ id: 'a', vote }] });
  const waiting = proposeAndWait(site);
  await untilProposed(site);
  await site.http.close();
  expect(await waiting).toMatchObject({ status: 201, body: { status: 'open' } });
});
