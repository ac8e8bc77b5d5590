/** Requests to an instance and subscriptions to it under the shipped roles. */
import { connect } from 'nats';
import { expect, onTestFinished, test, vi } from 'vitest';
import { createMachine } from 'xstate';
import {
  connectFleet,
  joinFleet,
  startHttpServer,
  type ConclaveError,
  defineActor,
} from '../../src/index.ts';
import { defineMachine } from '../../src/machines/index.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { startPermittedServer } from '../support/permitted-server.ts';
import { startRawServer } from '../support/raw-server.ts';
import { PATIENCE_MS } from '../support/until.ts';
import { patientSettings } from '../support/patient-settings.ts';
import { RequestMux } from '../../src/nats/bus/request-mux.ts';
import { add, desk, deskHandler } from '../simulation/support/request-fleet.ts';

const fleet = 'roles';
const chart = createMachine({
  initial: 'shut',
  states: { shut: { on: { push: 'open' } }, open: { on: { push: 'shut' } } },
});
const door = defineMachine('door', chart);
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
    createLedger: true,
    ...loginOf('ada'),
    id: 'ada',
    handleSignals: false,
    tasks: [door.handle(), deskHandler()],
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

  const client = await connectFleet({ ...loginOf('shop'), inboxPrefix: `_INBOX_client.${fleet}.shop` });
  onTestFinished(() => client.close());
  expect(await client.named(desk, 'one').request(add, { orStart: 0 })).toBe(1);

  const [refusal] = await Promise.all([
    new Promise<ConclaveError>((error) => bob.subscribe({ error })),
    expect(grace.request(push)).rejects.toMatchObject({ code: 'FORBIDDEN' }),
  ]);
  expect(refusal).toMatchObject({ code: 'FORBIDDEN', message: expect.stringContaining('api.workflow') });
});

test('a viewer may follow the transitions of one instance', async () => {
  const server = await startPermittedServer(fleet, {
    'electable-agent': ['ada'],
    viewer: ['vic'],
    client: ['shop'],
  });
  onTestFinished(() => server.stop());
  const gate = defineMachine('gate', chart, { publish: true });
  const options = { ...server.login('ada'), fleet, log: silentLog, handleSignals: false };
  const ada = await joinFleet({ ...options, createLedger: true, id: 'ada', tasks: [gate.handle()] });
  onTestFinished(() => ada.leave());
  const viewer = await connect(server.login('vic'));
  onTestFinished(() => viewer.close());
  const states = [];
  viewer.subscribe(`conclave.${fleet}.event.task.transitioned.gate.north%2E1`, {
    callback: (_, message) => states.push(message.json().items[0].to[0]),
  });
  await viewer.flush();
  const inboxPrefix = `_INBOX_client.${fleet}.shop`;
  const shop = await connectFleet({ ...server.login('shop'), fleet, log: silentLog, inboxPrefix });
  onTestFinished(() => shop.close());
  for (const name of ['south', 'north.1']) await shop.named(gate, name).request(push, { orStart: null });
  await expect.poll(() => states).toEqual(['shut', 'open']);
  expect(server.refused()).toEqual([]);
});

test.each(['send', 'workflow'])(
  'without the permission for api.%s, a request fails before any timer does',
  async (subject) => {
    const server = await startRawServer(`
    jetstream { store_dir: "$FOLDER/js" }
    authorization { users: [
      { user: ada, password: a }
      { user: shop, password: s, permissions: { publish: { deny: "conclave.default.api.${subject}" } } }
    ] }`);
    onTestFinished(() => server.stop());
    const common = { servers: server.url, log: silentLog, timeoutMs: PATIENCE_MS };
    const agent = { id: 'ada', handleSignals: false, settings: patientSettings, tasks: [door.handle()] };
    const ada = await joinFleet({ createLedger: true, ...common, ...agent, user: 'ada', pass: 'a' });
    onTestFinished(() => ada.leave());
    await ada.fleet.named(door, 'front').request(push, { orStart: null });
    const shop = await connectFleet({ ...common, user: 'shop', pass: 's' });
    onTestFinished(() => shop.close());
    // No request of this client times out by itself, so only the broker's refusal can end the call before its own limit.
    const request = Reflect.get(RequestMux.prototype, 'request');
    const patient = vi.spyOn(RequestMux.prototype, 'request').mockImplementation(function (
      message,
      ...others
    ) {
      const timeoutMs = message.subject.endsWith(`.api.${subject}`) ? 10 * PATIENCE_MS : message.timeoutMs;
      return request.call(this, { ...message, timeoutMs }, ...others);
    });
    onTestFinished(() => patient.mockRestore());
    await expect(shop.named(door, 'front').request(push, { timeoutMs: PATIENCE_MS })).rejects.toMatchObject({
      code: 'FORBIDDEN',
      message: expect.stringContaining(`api.${subject}`),
    });
  },
);

test('the permission to send is enough for an answer, also a large one', async () => {
  const server = await startRawServer(`
    jetstream { store_dir: "$FOLDER/js" }
    authorization { users: [
      { user: ada, password: a }
      { user: shop, password: s, permissions: { publish: { allow: "conclave.default.api.send" } } }
    ] }`);
  onTestFinished(() => server.stop());
  const loginOf = (user: string) => ({
    servers: server.url,
    log: silentLog,
    timeoutMs: PATIENCE_MS,
    user,
    pass: user[0],
  });
  const ada = await joinFleet({
    createLedger: true,
    ...loginOf('ada'),
    id: 'ada',
    handleSignals: false,
    settings: patientSettings,
    tasks: [deskHandler()],
  });
  onTestFinished(() => ada.leave());
  const shop = await connectFleet(loginOf('shop'));
  onTestFinished(() => shop.close());
  const message = { type: 'echo', text: 'x'.repeat(1_500_000) };
  expect(await shop.named(desk, 'one').request(message, { orStart: 0 })).toEqual(message);
  await expect(shop.named(desk, 'one').workflow()).rejects.toMatchObject({ code: 'FORBIDDEN' });
});

test('a client may set and cancel reminders, and an agent may await and cancel tasks', async () => {
  const server = await startPermittedServer(fleet, {
    'electable-agent': ['ada'],
    client: ['shop'],
    agent: ['bob'],
  });
  onTestFinished(() => server.stop());
  const loginOf = (name: string) => ({ ...server.login(name), fleet, log: silentLog });
  const guard = defineActor('guard', {
    state: () => ({ seen: null }),
    methods: {
      arm: ({ reminders }, id) => reminders.set('stop', { delayMs: 10, argument: id }),
      async stop({ state, cancel, outcome }, id) {
        await cancel('stop it', id);
        state.seen = await outcome('its end', id);
      },
    },
  });
  for (const more of [{ id: 'ada' }, { id: 'bob', electable: false, tasks: [guard.handle()] }]) {
    const agent = await joinFleet({
      createLedger: true,
      ...loginOf(more.id),
      handleSignals: false,
      settings: patientSettings,
      ...more,
    });
    onTestFinished(() => agent.leave());
  }
  const shop = await connectFleet({ ...loginOf('shop'), inboxPrefix: `_INBOX_client.${fleet}.shop` });
  onTestFinished(() => shop.close());
  const [one, { id }] = [shop.actor(guard, 'one'), await shop.submit({ type: 'idle' })];
  await one.send('arm', id, { delayMs: 3_600_000, reminder: 'later' });
  expect(await one.cancelReminder('later')).toBe(true);
  await one.send('arm', id, { delayMs: 10 });
  await expect
    .poll(() => one.state(), { timeout: PATIENCE_MS })
    .toEqual({ seen: { id, status: 'cancelled' } });
});
