/** Pages that share an actor: who calls, and its events. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { remoteActor } from '../../src/browser/index.ts';
import { makeToken } from '../../src/http/access/tokens.ts';
import { defineActor, mintTaskToken } from '../../src/index.ts';
import { root, withSites } from './site.ts';

const room = defineActor('room', {
  state: () => ({ said: 0, secret: 'zq7' }),
  methods: {
    say({ state, caller, emit }, text) {
      emit({ from: caller?.user ?? null, text });
      return (state.said += 1);
    },
    shout: ({ emit }, [events, length]) => {
      for (let i = 0; i < events; i += 1) emit('x'.repeat(length));
    },
    close({ emit, end }) {
      emit({ text: 'closed' });
      end();
    },
  },
});

const backend = makeToken('shop', ['read', 'operate']);
const narrow = makeToken('narrow', []);
const guarding = {
  tokens: [backend.entry, { ...narrow.entry, call: ['room#say'] }],
  signingKeys: ['k'.repeat(32)],
};
const site = withSites();
const common = site.shared(() => site({ agents: [{ id: 'ada', tasks: [room.handle()] }], http: guarding }));
let rooms = 0;

/** Each test gets a room of its own in a shared fleet, and with `http` a server of its own. */
async function start(http?) {
  const shared = await common();
  const here = http === undefined ? shared : await shared.another({ ...guarding, ...http });
  const { url } = here.http;
  const name = `room-${(rooms += 1)}`;
  const all = { type: 'room', name, send: ['*'], context: ['said'], start: {}, once: false, events: true };
  const mint = async (grants = {}) =>
    (await mintTaskToken({ url: shared.http.url, token: backend.token, ...all, ...grants })).token;
  const page = (grants = {}) => remoteActor({ url, token: () => mint(grants) });
  const post = (token, body, headers = {}) =>
    here.call(`${root}/tasks/calls`, {
      json: { task_type: 'room', name, method: 'say', ...body },
      headers: { Authorization: `Bearer ${token}`, ...headers },
    });
  const stream = async (headers = {}) =>
    fetch(`${url}${root}/tasks/snapshots?task_type=room&name=${name}&events=true`, {
      headers: { Authorization: `Bearer ${await mint()}`, ...headers },
    });
  return { here, actor: shared.agents[0].fleet.actor(room, name), mint, page, post, stream };
}

function listen(actor, after?) {
  const [heard, ids, errors] = [[], [], []];
  const stop = actor.on(
    (event, id) => {
      heard.push(event.text ?? event);
      ids.push(id);
    },
    { after, onMissed: () => heard.push('missed'), onError: (error) => errors.push(error) },
  );
  onTestFinished(stop);
  return { heard, ids, errors, stop };
}

test('only a signed token or the scope operate sets the caller', async () => {
  const { actor, mint, post } = await start();
  const from = [];
  const stop = actor.on((event) => from.push(event.from));
  onTestFinished(stop);
  await stop.started;
  const [ada, anonymous] = [await mint({ as: { user: 'ada' } }), await mint()];
  const as = { user: 'bob' };
  for (const token of [ada, anonymous, narrow.token]) expect((await post(token, { as })).status).toBe(403);
  for (const [token, body] of [[ada], [anonymous], [backend.token, { as }], [backend.token], [narrow.token]])
    expect((await post(token, body)).status).toBe(200);
  await expect.poll(() => from).toEqual(['ada', null, 'bob', null, null]);
  expect((await post(backend.token, { as: 'bob' })).body.detail).toMatch('as must be an object');
  await expect(mint({ as: [] })).rejects.toThrow('as must be an object');
});

test("a page's key and limits belong to its task and `as`, not to its token", async () => {
  const { mint, post, stream } = await start();
  const visitors = [
    { user: 'ada', team: 1 },
    { team: 1, user: 'ada' },
    { user: 'bob' },
    undefined,
    undefined,
  ];
  const answers = [];
  for (const as of visitors)
    answers.push((await post(await mint({ as }), {}, { 'Idempotency-Key': 'k' })).body.answer);
  expect(answers).toEqual([1, 1, 2, 3, 3]);
  const open = async (user) => stream({ Authorization: `Bearer ${await mint({ as: { user } })}` });
  const held = await Promise.all(Array.from({ length: 32 }, () => open('ada')));
  const more = [await open('ada'), await open('bob')];
  expect(more.map(({ status }) => status)).toEqual([429, 200]);
  await Promise.all([...held, ...more].map(({ body }) => body.cancel()));
});

test("a page's state and events share a stream, which goes on with the next actor of the name", async () => {
  const { page, actor } = await start({ taskStreamShare: 1 / 5_000 });
  const ada = page({ as: { user: 'ada' } });
  const states = [];
  const subscription = ada.subscribe({
    next: ({ context }) => states.push(context),
    complete: () => states.push('complete'),
  });
  onTestFinished(() => subscription.unsubscribe());
  const { heard } = listen(ada);
  const text = '<b>hi</b>\n\nevent: end\ndata: {}\n\n';
  await ada.call('say', text);
  await Promise.all([actor.call('close'), actor.call('say', 'anew'), actor.call('say', 'more')]);
  await expect.poll(() => heard).toEqual([text, 'closed', 'anew', 'more']);
  await expect.poll(() => states.at(-1)).toEqual({ said: 2 });
  expect(states.filter((each) => each === 'complete')).toHaveLength(1);

  const late = page();
  const { errors } = listen(late);
  expect(await late.call('say', 'still')).toBe(3);
  expect(errors[0]).toMatchObject({
    isRetryable: true,
    message: expect.stringContaining('too many listeners'),
  });
});

test('pages with different grants each see only their own fields', async () => {
  const { page, actor } = await start();
  const pages = [page({ context: true }), page(), page({ context: false })];
  await Promise.all(pages.map((each) => listen(each).stop.started));
  await actor.call('say', 'a');
  await expect.poll(() => pages.map((each) => each.getSnapshot().value)).toEqual([{}, {}, {}]);
  expect(pages.map((each) => each.getSnapshot().context)).toEqual([
    { said: 1, secret: 'zq7' },
    { said: 1 },
    {},
  ]);
});

test('listening needs its grant, and a refusal leaves the state followed', async () => {
  const { page, actor, mint } = await start();
  const deaf = page({ events: false });
  const subscription = deaf.subscribe(() => undefined);
  onTestFinished(() => subscription.unsubscribe());
  const { heard, errors, stop } = listen(deaf);
  await stop.started;
  await actor.call('say', 'a');
  await expect.poll(() => deaf.getSnapshot().context).toEqual({ said: 1 });
  expect([heard, errors.map(({ message }) => message)]).toEqual([
    [],
    ['this task token may not listen without the grant events'],
  ]);
  const byId = {
    id: (await actor.current()).id,
    type: undefined,
    name: undefined,
    start: undefined,
    once: undefined,
  };
  await expect(mint(byId)).rejects.toThrow('events needs a type and a name');
});

test('each listener of a page gets its own events once, also across a restart of the server', async () => {
  const { here, page, actor } = await start({});
  const ada = page();
  const first = listen(ada);
  for (const text of ['a', 'b', 'c']) await ada.call('say', text);
  await expect.poll(() => first.heard).toHaveLength(3);
  const [resuming, fresh] = [listen(ada, first.ids[0]), listen(ada)];
  await fresh.stop.started;
  await here.http.close();
  await actor.call('say', 'd');
  await here.another({ ...guarding, port: here.http.port });
  await ada.call('say', 'e');
  await expect
    .poll(() => [first, resuming, fresh].map(({ heard }) => heard.join('')))
    .toEqual(['abcde', 'bcde', 'de']);
});

test('a page that listens again starts now, whatever its earlier stream has had', async () => {
  const { page, actor } = await start();
  const ada = page();
  const subscription = ada.subscribe(() => undefined);
  const { stop } = listen(ada);
  await stop.started;
  stop();
  for (const text of ['a', 'b']) await actor.call('say', text);
  await expect.poll(() => ada.getSnapshot().context).toEqual({ said: 2 });
  subscription.unsubscribe();
  await actor.call('say', 'unheard');
  const { heard } = listen(ada);
  await ada.call('say', 'c');
  await expect.poll(() => heard).toEqual(['c']);
});

test('a page is told of an event that is too large, and of those that it has missed', async () => {
  const { page, actor, stream } = await start();
  const ada = page();
  const first = listen(ada);
  await expect(ada.call('shout', [1, 70_000])).rejects.toThrow(
    'the event has 70002 bytes; the limit is 65536',
  );
  await ada.call('say', 'a');
  await expect.poll(() => first.heard).toEqual(['a']);
  first.stop();
  for (const events of [1, 500, 500]) await actor.call('shout', [events, 1]);
  const { heard } = listen(ada, first.ids[0]);
  await expect.poll(() => heard.join('')).toBe(`missed${'x'.repeat(1_000)}`);
  expect((await stream({ 'Last-Event-ID': '17' })).status).toBe(400);
});

test('a page that reads nothing delays no other, and the server reads an event once for all pages', async () => {
  const { page, actor, stream } = await start();
  const stalled = await stream();
  const listeners = Array.from({ length: 4 }, () => listen(page()));
  await Promise.all(listeners.map(({ stop }) => stop.started));
  const parse = vi.spyOn(JSON, 'parse');
  onTestFinished(() => parse.mockRestore());
  await actor.call('shout', [1, 7]);
  await expect.poll(() => listeners.map(({ heard }) => heard.length)).toEqual([1, 1, 1, 1]);
  // The server converts the text. The leader checks it, on a slow machine perhaps in a repeated report too.
  expect(parse.mock.calls.filter(([text]) => text === '"xxxxxxx"').length).toBeOneOf([2, 3]);
  parse.mockRestore();
  for (const { stop } of listeners.slice(1)) stop();
  // More than the buffers of a socket hold.
  for (let calls = 1; calls <= 80; calls += 1) {
    await actor.call('shout', [2, 60_000]);
    await expect.poll(() => listeners[0].heard.length, { interval: 1 }).toBe(1 + 2 * calls);
  }
  await stalled.body.cancel();
});
