/** Requests to an instance and subscriptions to it under the shipped roles. */
import { connect } from 'nats';
import { expect, onTestFinished, test } from 'vitest';
import { createMachine } from 'xstate';
import { connectFleet, joinFleet, startHttpServer, type ConclaveError } from '../../src/index.ts';
import { defineMachine } from '../../src/machines/index.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { startPermittedServer } from '../support/permitted-server.ts';

const fleet = 'roles';
const door = defineMachine(
  'door',
  createMachine({
    initial: 'shut',
    states: { shut: { on: { push: 'open' } }, open: { on: { push: 'shut' } } },
  }),
);
const push = { type: 'push' };

test('a client and an HTTP server may request, a person may only subscribe, and an agent may do neither', async () => {
  const users = {
    'electable-agent': ['ada'],
    client: ['shop'],
    person: ['grace'],
    agent: ['bob'],
    'http-server': ['web'],
  };
  const server = await startPermittedServer(fleet, users);
  onTestFinished(() => server.stop());
  const loginOf = (name: string) => ({ ...server.login(name), fleet, log: silentLog });
  const ada = await joinFleet({
    ...loginOf('ada'),
    id: 'ada',
    handleSignals: false,

    tasks: [door.handle()],
  });
  onTestFinished(() => ada.leave());
  const doorOf = async (name: string, inbox = 'client') => {
    const client = await connectFleet({ ...loginOf(name), inboxPrefix: `_INBOX_${inbox}.${fleet}.${name}` });
    onTestFinished(() => client.close());
    return client.named(door, 'front');
  };
  const [shop, grace, bob] = await Promise.all([doorOf('shop'), doorOf('grace'), doorOf('bob', 'agent')]);
  const http = await startHttpServer({ ...loginOf('web'), inboxPrefix: `_INBOX_http.${fleet}.web`, port: 0 });
  onTestFinished(() => http.close());

  expect((await shop.request(push, { orStart: null })).value).toBe('open');
  const values: unknown[] = [];
  grace.subscribe(({ value }) => values.push(value));
  await expect.poll(() => values).toEqual(['open']);
  const response = await fetch(`${http.url}/coordination/tasks/requests`, {
    method: 'POST',
    headers: { 'Content-Type': 'application/json' },
    body: JSON.stringify({ task_type: 'door', name: 'front', message: push }),
  });
  expect(await response.json()).toMatchObject({ value: 'shut' });
  await expect.poll(() => values).toEqual(['open', 'shut']);

  // The permission to send must not be enough to read.
  const { user, pass } = server.login('shop');
  const raw = await connect({ servers: server.url, user, pass, inboxPrefix: `_INBOX_client.${fleet}.shop` });
  onTestFinished(() => raw.close());
  const body = JSON.stringify({ type: 'door', name: 'front', message: push, isFollowed: true });
  const reply = await raw.request(`conclave.${fleet}.api.send`, body, { timeout: 30_000 });
  expect(reply.json()).toMatchObject({ number: 3 });
  expect(reply.string()).not.toMatch(/open|shut/);

  // Each refusal shows only when its try has timed out.
  const [refusal] = await Promise.all([
    new Promise<ConclaveError>((error) => bob.subscribe({ error })),
    expect(grace.request(push)).rejects.toMatchObject({ code: 'FORBIDDEN' }),
  ]);
  expect(refusal).toMatchObject({ code: 'FORBIDDEN', message: expect.stringContaining('api.workflow') });
});
