/**
 * Every kind of process and reader that can outlive a restore. The Python package is in `test/python/test_restore.py`, and the console
 * in `test/e2e/restore.test.ts`.
 *
 * A row begins after the backup. At its first `yield`, it waits for the changes that the restore will discard, and at its second for the
 * restore and the changes that follow. `changes` has both. Those of the backup are a deposit of 500, the number 500 and the line `500`.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { StdioClientTransport } from '@modelcontextprotocol/client/stdio';
import { expect, vi } from 'vitest';
import { remoteActor } from '../../../src/browser/index.ts';
import { mintTaskToken } from '../../../src/index.ts';
import { cleanUp } from '../../support/clean-up.ts';
import { program, startConclave } from '../../support/command.ts';
import { Listener } from '../../support/event-server.ts';
import { recordingLog } from '../../support/lost-ledger.ts';
import { assistantOn } from '../../support/mcp-client.ts';
import { tally } from '../../support/tally-machine.ts';
import { PATIENCE_MS, until } from '../../support/until.ts';
import { account } from './restore-stage.ts';

const STATE = '/coordination/tasks/state?task_type=account&name=alice';

let latestTurn = Promise.resolve();

/**
 * The checks of all rows take turns, which keeps each turn of the event loop short. The proxy runs in this process, and Node accepts one
 * connection in a turn. With long turns, every dial would time out in the proxy's backlog, and no survivor could reconnect.
 */
function eventually(check) {
  const inTurn = () => (latestTurn = latestTurn.then(() => delay(10))).then(check);
  return vi.waitFor(inTurn, { timeout: PATIENCE_MS, interval: 100 });
}

const becomes = (read, expected) => eventually(async () => expect(await read()).toEqual(expected));
const get = async ({ url }, path, headers = {}) => (await fetch(url + path, { headers })).json();
const errorOf = (promise) =>
  promise.then(
    () => null,
    (error) => error,
  );

/** What `read` shows follows the ledger. `of` picks the expected value from the changes. */
async function* shows({ changes }, read, of) {
  yield;
  await becomes(read, of(changes.lost));
  yield;
  await becomes(read, of(changes.later));
}

const balance = ({ amounts }) => amounts.reduce((sum, each) => sum + each, 500);
const numbers = ({ amounts }) => [500, ...amounts];

async function* ends(agent) {
  const ended = errorOf(agent.ended);
  yield;
  yield;
  expect(await ended).toMatchObject({ code: 'LEDGER_BROKEN' });
}

function pageOn({ url }, more = {}) {
  const grants = { type: 'account', name: 'alice', context: ['balance'], events: true, ...more };
  return remoteActor({ url, token: async () => (await mintTaskToken({ url, ...grants })).token });
}

function subscribed(page) {
  const { unsubscribe } = page.subscribe(() => undefined);
  cleanUp(unsubscribe);
  return () => page.getSnapshot().context.balance;
}

function listenTo(actor, after?) {
  const [heard, ids]: unknown[][] = [[], []];
  const stop = actor.on((event, id) => heard.push(event) && ids.push(id), {
    after,
    onMissed: () => heard.push('missed'),
  });
  cleanUp(stop);
  return { heard, ids, stop };
}

/** With `resumeOn`, the listener stops before the restore, and another one comes with its cursor. */
async function* hears({ changes, isMarked, isGrown }, actor, resumeOn?) {
  const first = listenTo(actor);
  await first.stop.started;
  yield;
  await becomes(() => first.heard, changes.lost.amounts);
  first.heard.length = 0;
  if (resumeOn !== undefined) first.stop();
  yield;
  const { heard } = resumeOn === undefined ? first : listenTo(await resumeOn(), first.ids.at(-1));
  const { amounts } = changes.later;
  if (isMarked) await becomes(() => [...new Set(heard)], ['missed', ...amounts]);
  // This is the documented limit: nothing in the ledger or in the cursor shows such a restore.
  else if (isGrown && resumeOn !== undefined) await becomes(() => heard, amounts.slice(first.ids.length));
  else await becomes(() => heard[0], 'missed');
}

function socketOn({ url }, query = '') {
  const listener = new Listener(`${url.replace('http', 'ws')}/coordination/events${query}`);
  cleanUp(() => listener.drop());
  return listener;
}

async function expectRestored({ ended }) {
  const { code, reason } = await ended;
  expect([code, JSON.parse(reason).restored]).toEqual([4410, true]);
}

/** The values that a reader of these pieces is left with. */
function valuesOf(pieces) {
  let shown = [];
  for (const piece of pieces) {
    if (piece.kind === 'value') shown.push(piece);
    if (piece.kind === 'restart')
      shown = shown.filter(({ attempt, number }) => (attempt - piece.attempt || number - piece.kept) <= 0);
  }
  return shown.map(({ value }) => value);
}

/** The items so far. The iteration ends with its connection. */
function collected(iterable) {
  const items = [];
  void errorOf(
    (async () => {
      for await (const item of iterable) items.push(item);
    })(),
  );
  return items;
}

async function streamOf({ url }, path) {
  const chunks = collected((await fetch(url + path)).body);
  return () =>
    [
      ...Buffer.concat(chunks)
        .toString()
        .matchAll(/^data: (.*)\n/gm),
    ].map(([, data]) => JSON.parse(data));
}

function printedBy({ servers }, ...words) {
  const { lines } = startConclave([...words, '--json', '--servers', servers]);
  return () => lines.map((line) => JSON.parse(line));
}

export const survivors = {
  'a leader ends': ({ leader }) => ends(leader),
  'a standby ends': ({ standby }) => ends(standby),
  'a dormant agent ends': ({ dormant }) => ends(dormant),

  async *'an agent that cannot lead joins again'(stage) {
    const { log, has } = recordingLog();
    await stage.agent('worker', { electable: false, log, tasks: { double: ({ payload }) => 2 * payload } });
    const double = async (payload) => (await stage.fleet.submit({ type: 'double', payload })).result();
    yield;
    expect(await double(1)).toBe(2);
    yield;
    await until(() => has(/restored from an older backup/));
    expect(await double(2)).toBe(4);
  },

  async *'a client reads the restored state'(stage) {
    const actor = (await stage.client()).actor(account, 'alice');
    yield* shows(stage, async () => (await actor.state()).balance, balance);
  },

  async *'a wait for a discarded task fails, and one for a kept task goes on'(stage) {
    const client = await stage.client();
    const kept = errorOf(client.handle(stage.ids.unserved).result());
    yield;
    const lost = errorOf((await client.submit({ type: 'unserved' })).result());
    yield;
    expect(await lost).toMatchObject({ code: 'NOT_FOUND' });
    await stage.fleet.cancel(stage.ids.unserved);
    expect((await kept).message).toMatch(/cancelled/);
  },

  async *'a wait for a state forgets the discarded messages of its client'(stage) {
    const instance = (await stage.client()).named(tally, 'waited');
    yield;
    for (const number of [1, 2, 3]) await instance.send({ type: 'add', number });
    const waited = errorOf(instance.waitFor('closed'));
    yield;
    await stage.fleet.named(tally, 'waited').send({ type: 'close' });
    expect(await waited).toBeNull();
  },

  async *'a subscriber to an actor'(stage) {
    let latest;
    (await stage.client()).actor(account, 'alice').subscribe((state) => (latest = state.balance));
    yield* shows(stage, () => latest, balance);
  },

  async *'a subscriber to an instance'(stage) {
    let latest;
    (await stage.client()).named(tally, 'sum').subscribe(({ context }) => (latest = context.numbers));
    yield* shows(stage, () => latest, numbers);
  },

  async *"a client's listener"(stage) {
    yield* hears(stage, (await stage.client()).actor(account, 'alice'));
  },

  async *"a listener's cursor in a new client"(stage) {
    const actor = async () => (await stage.client()).actor(account, 'alice');
    yield* hears(stage, await actor(), actor);
  },

  async *"a client's reader of output"(stage) {
    const pieces = collected((await stage.client()).handle(stage.ids.diary).output());
    yield* shows(stage, () => valuesOf(pieces), numbers);
  },

  async *'an HTTP server: its state and probes'(stage) {
    yield* shows(stage, async () => (await get(stage.http, STATE)).state?.balance, balance);
    expect(await get(stage.http, '/healthz')).toEqual({ status: 'ok' });
    await becomes(() => get(stage.http, '/readyz'), { ready: true, reasons: [] });
  },

  async *'an HTTP server: no consistent read has the discarded state'({ http, changes }) {
    yield;
    yield;
    let state;
    await until(async () => (state = (await get(http, `${STATE}&consistent=true`)).state) !== undefined);
    expect(state.balance).toBe(balance(changes.later));
  },

  async *'an HTTP server: its past'(stage) {
    const path = `/coordination/overview?at=${stage.backedUp + 3}`;
    yield;
    await becomes(async () => (await get(stage.http, path)).is_past, true);
    yield;
    await becomes(async () => (await get(stage.http, path)).at > stage.restoredAt, true);
  },

  async *'an HTTP server: its metrics'(stage) {
    const has = async () =>
      (await (await fetch(`${stage.http.url}/metrics`)).text()).match(
        /(?<=conclave_tasks_by_type\{type=")(lost|later)/g,
      );
    yield* shows(stage, has, ({ type }) => [type]);
  },

  async *'an HTTP server: a discarded Min-Sequence gets no discarded state'(stage) {
    yield;
    yield;
    const answer = await get(await stage.fresh(), STATE, { 'Min-Sequence': stage.changes.lost.sequence });
    expect(answer).toMatchObject(
      stage.isGrown ? { state: { balance: balance(stage.changes.later) } } : { code: 'BEHIND' },
    );
  },

  async *'an HTTP server: a stream of output'(stage) {
    const pieces = await streamOf(stage.http, `/coordination/tasks/${stage.ids.diary}/output`);
    yield* shows(stage, () => valuesOf(pieces()), numbers);
  },

  async *'an HTTP server: the socket of overviews'(stage) {
    const listener = new Listener(`${stage.http.url.replace('http', 'ws')}/coordination/live`);
    cleanUp(() => listener.drop());
    const types = () => listener.heard.findLast(({ overview }) => overview)?.overview.status.tasks.by_type;
    yield* shows(
      stage,
      () => ['lost', 'later'].filter((type) => type in types()),
      ({ type }) => [type],
    );
  },

  async *'an open socket of events is closed, and its cursor is refused by a new server'(stage) {
    const socket = socketOn(stage.http);
    await socket.untilKind('hello');
    yield;
    const isLast = ({ item }) => item?.type === 'lost';
    await socket.until(({ heard }) => heard.some(isLast));
    yield;
    await expectRestored(socket);
    const fresh = await stage.fresh();
    const resumed = socketOn(fresh, `?since=${socket.heard.find(isLast).id}`);
    // This is the documented limit: nothing in the ledger or in the cursor shows such a restore.
    if (stage.isGrown && !stage.isMarked) await resumed.untilKind('hello');
    else await expectRestored(resumed);
  },

  async *'a cursor from the backup or from the restored ledger resumes a socket of events'(stage) {
    yield;
    yield;
    const fresh = await stage.fresh();
    const all = socketOn(fresh, '?since=0');
    await all.until(({ heard }) => heard.some(({ item }) => item?.type === 'later'));
    const { ids } = all;
    for (const at of [0, ids.length - 2]) {
      const resumed = socketOn(fresh, `?since=${ids[at]}`);
      await becomes(() => resumed.ids[0], ids[at + 1]);
    }
  },

  'a page that subscribes': (stage) => shows(stage, subscribed(pageOn(stage.http)), balance),
  "a page's listener": (stage) => hears(stage, pageOn(stage.http)),
  "a page's cursor on a new server": (stage) =>
    hears(stage, pageOn(stage.http), async () => pageOn(await stage.fresh())),

  async *'pages whose server is restarted'(stage) {
    const http = await stage.serve();
    const listening = pageOn(http);
    listenTo(listening);
    const readers = [pageOn(http), listening].map(subscribed);
    yield;
    for (const read of readers) await becomes(read, balance(stage.changes.lost));
    await http.close();
    yield;
    await stage.serve(http.port);
    for (const read of readers) await becomes(read, balance(stage.changes.later));
  },
};

/** Each of these is a process of its own around one of the parts above, so one restore is enough for them. */
export const commands = {
  async *'conclave mcp'(stage) {
    const args = [program, 'mcp', '--servers', stage.servers];
    const transport = new StdioClientTransport({ command: process.execPath, args, stderr: 'ignore' });
    const { call } = await assistantOn(transport, { revision: '2025-11-25' });
    const types = async () =>
      JSON.stringify(await call('find_tasks', { status: 'pending' })).match(/\b(lost|later)\b/g);
    yield* shows(stage, types, ({ type }) => [type]);
  },

  async *'conclave watch'(stage) {
    const printed = printedBy(stage, 'watch');
    const types = () => ['lost', 'later'].filter((type) => type in printed().at(-1).status.tasks.byType);
    yield* shows(stage, types, ({ type }) => [type]);
  },

  async *'conclave snapshot --follow'(stage) {
    const printed = printedBy(stage, 'snapshot', '--follow', '--type', 'tally', '--name', 'sum');
    yield* shows(stage, () => printed().at(-1).context.numbers, numbers);
  },

  async *'conclave output --follow'(stage) {
    const printed = printedBy(stage, 'output', '--follow', stage.ids.diary);
    yield* shows(stage, () => valuesOf(printed()), numbers);
  },

  async *'conclave events'(stage) {
    const printed = printedBy(stage, 'events', 'task.submitted');
    // It shows only what happens while it is connected.
    const untilShown = (type) =>
      vi.waitFor(
        async () => {
          await stage.fleet.cancel((await stage.fleet.submit({ type })).id);
          expect(printed().map(({ item }) => item.type)).toContain(type);
        },
        { timeout: PATIENCE_MS, interval: 1_000 },
      );
    yield;
    await untilShown('before');
    yield;
    await untilShown('after');
  },
};
