/** Each kind of stream through a restart, a restore and a deployment, on two releases of the server. It generates the guide's table. */
import { closeSync, mkdtempSync, openSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect } from 'nats';
import { describe, expect, test, vi } from 'vitest';
import { defineSource, defineWorkflow, joinFleet, startPrivateServer } from '../../src/index.ts';
import { downloadStream, uploadStream } from '../../src/nats/backup/stream-transfer.ts';
import { toMsgHdrs } from '../../src/nats/bus/headers.ts';
import { openNatsPorts } from '../../src/nats/ports.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { root, textOf } from '../support/docs.ts';
import { binary, withServer } from '../support/nats-server.ts';
import { debianServer } from '../support/older-servers.ts';
import { PATIENCE_MS, patiently } from '../support/until.ts';

/** A failure names the line that has waited. */
const until = (holds) => vi.waitUntil(holds, { ...patiently, interval: 200 });

const GUIDE = 'docs/guides/streams.md';
const rollup = { 'Nats-Rollup': 'sub' };
/** `copy` gives the configuration of a stream that copies another. Round 4 is published while no agent runs. */
const kinds = [
  { name: 'plain', title: 'ordinary' },
  { name: 'small', title: 'at its size limit', config: { max_msgs: 3 } },
  {
    name: 'kv',
    title: 'KV bucket',
    config: { max_msgs_per_subject: 1, discard: 'new', allow_rollup_hdrs: true, deny_delete: true },
  },
  {
    name: 'rollup',
    title: 'with rollups of some subjects',
    config: { allow_rollup_hdrs: true },
    headers: (key) => (key === 'in.b' ? rollup : {}),
  },
  {
    name: 'ttl',
    title: 'with TTLs (from 2.11)',
    isRecent: true,
    config: { allow_msg_ttl: true },
    headers: (_, round) => (round === 4 ? { 'Nats-TTL': '1s' } : {}),
  },
  { name: 'mirror', title: 'mirror', copy: (name) => ({ mirror: { name } }) },
  {
    name: 'filtered',
    title: 'filtered mirror',
    copy: (name) => ({ mirror: { name, filter_subject: 'filtered.in.*' } }),
  },
  { name: 'sourced', title: 'sourced from other streams', copy: (name) => ({ sources: [{ name }] }) },
];
const head = ['stream', 'warns', 'server restart', 'restore', 'deployment', "deployment with `gaps: 'skip'`"];

const ledgerServer = withServer();
const older = await debianServer();

/** The streams have a server of their own, so that its restarts cause no elections. */
async function streamServer(program, { onTestFinished }) {
  const folder = mkdtempSync(join(tmpdir(), 'conclave-kinds-'));
  const options = { binary: program, storeDir: join(folder, 'store'), syncAlways: false };
  let server = await startPrivateServer(options);
  const connection = await connect({ servers: server.url, maxReconnectAttempts: -1, reconnectTimeWait: 100 });
  onTestFinished(async () => {
    await connection.close();
    await server.stop();
    rmSync(folder, { recursive: true });
  });
  const { streams } = await connection.jetstreamManager({ timeout: PATIENCE_MS });
  const openPorts = async () => {
    const ports = await openNatsPorts({
      servers: server.url,
      fleet: 'default',
      role: 'agent',
      id: 'ada',
      log: silentLog,
    });
    onTestFinished(() => ports.close());
    return ports;
  };
  return {
    connection,
    streams,
    openPorts,
    publish: (subject, text, headers = {}) =>
      connection.jetstream({ timeout: PATIENCE_MS }).publish(subject, text, { headers: toMsgHdrs(headers) }),
    async restart() {
      const before = connection.info.server_id;
      await server.stop();
      server = await startPrivateServer({ ...options, port: Number(new URL(server.url).port) });
      await until(
        () =>
          connection.info?.server_id !== before &&
          connection.rtt().then(
            () => true,
            () => false,
          ),
      );
    },
    /** A mirror is rebuilt from its origin instead. */
    async restore(stream, { bus }) {
      const [access, path, show] = [{ bus, timeoutMs: PATIENCE_MS }, join(folder, stream), () => undefined];
      const fd = openSync(path, 'w');
      const dump = await downloadStream(access, { stream, fd, show });
      closeSync(fd);
      await streams.delete(stream);
      const { config } = dump.description;
      await (config.mirror === undefined
        ? uploadStream(access, { ...dump, path, show, isSparse: true })
        : streams.add(config));
    },
  };
}

async function observe(tried, fleet, server, { onTestFinished }) {
  const { streams, connection } = server;
  for (const { name, config, copy } of tried) {
    await streams.add({ name: copy ? `${name}-origin` : name, subjects: [`${name}.>`], ...config });
    if (copy) await streams.add({ name, ...copy(`${name}-origin`) });
  }
  /** Each run is `[source, round, step key]`, by its task's id. */
  const runs = new Map();
  const order = defineWorkflow('order');
  const handler = order.handle(({ id, payload }, { step }) =>
    step('charge', ({ key }) => void runs.set(id, [...payload, key])),
  );
  const warned = new Set();
  /** Each `SOURCE CREATED` that a source has accepted. */
  const accepted = new Set();
  const log = {
    ...silentLog,
    child: () => log,
    info: ({ source, created }) => accepted.add(`${source} ${created}`),
    warn: ({ source }, text) => text.includes('may miss') && warned.add(source),
  };
  const start = async (id, more) => {
    const settings = { leaderSilenceMs: 20_000, deadAfterIntervals: 20 };
    const agent = await joinFleet({
      servers: ledgerServer().url,
      fleet,
      id,
      log,
      settings,
      handleSignals: false,
      ...more,
    });
    onTestFinished(() => agent.leave());
    return agent;
  };
  const sourcesOf = (version) =>
    tried.flatMap(({ name: stream }) =>
      ['stop', 'skip'].map((gaps) => {
        const name = `${stream}-${gaps}`;
        // The filters overlap, which older servers refuse.
        const subjects = [`${stream}.in.*`, `${stream}.*.b`];
        const route = ({ json }) => ({ task: order.task([name, json()]) });
        return defineSource(name, { stream, subjects, gaps, version, route }).handle({ connection });
      }),
    );
  const publish = async (round) => {
    for (const { name, headers } of tried) {
      for (const key of ['out.a', 'in.a', 'in.b'])
        await server.publish(`${name}.${key}`, String(round), headers?.(key, round));
      await until(async () => (await streams.info(name)).state.last_seq === 3 * round);
    }
  };
  const { fleet: client } = await start('shop', { tasks: [handler], slots: 8 });
  const outcomesAfter = async (round) => {
    let sources;
    await until(async () => {
      ({ sources } = await client.status());
      const isRead = sources.every(({ state, position }) => state === 'stopped' || position === 3 * round);
      return isRead && (await client.tasks({ type: 'order', status: 'open' })).total === 0;
    });
    return Object.fromEntries(
      sources.map(({ name, state }) => {
        const own = [...runs.values()].filter(([source]) => source === name);
        const counts = Array.from(
          { length: round },
          (_, i) => own.filter((each) => each[1] === i + 1).length,
        );
        if (counts.some((count) => count > 2)) return [name, 'repeats'];
        if (state === 'stopped') return [name, 'stops'];
        expect(
          counts.filter((count, i) => count < 2 && i + 1 !== 4),
          name,
        ).toEqual([]);
        return [name, own.length === 2 * round ? 'reads all' : 'passes removed messages'];
      }),
    );
  };

  const identities = async () => {
    const infos = await Promise.all(tried.map(({ name }) => streams.info(name)));
    return infos.flatMap(({ config, created }) =>
      ['stop', 'skip'].map((gaps) => `${config.name}-${gaps} ${created}`),
    );
  };
  // The proof of a copy is the last message, which the next round removes from some streams. So the sources must have looked by then.
  const looked = () => until(async () => (await identities()).every((each) => accepted.has(each)));
  for (const each of await identities()) accepted.add(each);

  await publish(1);
  const reader = await start('old', { electable: false, tasks: sourcesOf(1) });
  await outcomesAfter(1);
  // An older server changes `created` if a stream is updated between two restarts.
  await server.restart();
  for (const { name } of tried) await streams.update(name, { description: 'updated' });
  await server.restart();
  await looked();
  await publish(2);
  const restarted = await outcomesAfter(2);
  const ports = await server.openPorts();
  for (const { name } of tried) await server.restore(name, ports);
  await looked();
  await publish(3);
  const restored = await outcomesAfter(3);
  await reader.leave();
  await publish(4);
  await publish(5);
  if (tried.some(({ name }) => name === 'ttl'))
    await until(async () => (await streams.info('ttl')).state.messages === 12);
  await start('new', { electable: false, tasks: sourcesOf(2) });
  const deployed = await outcomesAfter(5);

  const keys = () => new Set([...runs.values()].map((each) => each[2]));
  const before = keys();
  for (const { name } of tried) await client.seekSource(`${name}-skip`, 'first');
  const repeated = await outcomesAfter(5);
  expect(keys()).toEqual(before);
  return tried.map(({ name, title }) => {
    const [stop, skip] = [`${name}-stop`, `${name}-skip`];
    expect([warned.has(skip), restarted[skip], restored[skip], repeated[skip]], name).toEqual([
      false,
      restarted[stop],
      restored[stop],
      'repeats',
    ]);
    return [
      title,
      warned.has(stop) ? 'yes' : 'no',
      restarted[stop],
      restored[stop],
      deployed[stop],
      deployed[skip],
    ];
  });
}

const tablePattern = /^\| stream +\| warns.*\n(\|.*\n)+/m;

function writeTable(rows) {
  const widths = head.map((title, i) => Math.max(title.length, ...rows.map((row) => row[i].length)));
  const lines = [head, widths.map((width) => '-'.repeat(width)), ...rows].map(
    (row) => `| ${row.map((cell, i) => cell.padEnd(widths[i])).join(' | ')} |\n`,
  );
  writeFileSync(join(root, GUIDE), textOf(GUIDE).replace(tablePattern, lines.join('')));
}

function rowsInGuide() {
  const lines = tablePattern.exec(textOf(GUIDE))[0].trim().split('\n').slice(2);
  return lines.map((line) =>
    line
      .split('|')
      .slice(1, -1)
      .map((cell) => cell.trim()),
  );
}

describe.each([['newest', binary], ...(older === undefined ? [] : [['older', older]])])(
  'on the %s server',
  (age, program) => {
    test('each kind of stream behaves as the guide says', { timeout: 600_000 }, async (context) => {
      const isTried = (_, i) => age === 'newest' || kinds[i].isRecent !== true;
      const rows = await observe(kinds.filter(isTried), age, await streamServer(program, context), context);
      if (age === 'newest' && process.env['UPDATE_DOCS'] !== undefined) writeTable(rows);
      expect(rows).toEqual(rowsInGuide().filter(isTried));
    });

    test('a rollup of one subject skips no message of another', async (context) => {
      const { streams, publish, openPorts } = await streamServer(program, context);
      await streams.add({ name: 'SHOP', subjects: ['shop.*'], allow_rollup_hdrs: true });
      const reader = await (
        await openPorts()
      ).openStream({ stream: 'SHOP', subjects: ['shop.order', 'shop.stock'] });
      context.onTestFinished(() => reader.close());
      // This creates the consumer, which is then behind when the rollup comes.
      await until(async () => (await reader.count(0)) === 0);
      for (const subject of ['stock', 'order', 'other']) await publish(`shop.${subject}`, '');
      await publish('shop.stock', '', rollup);
      await until(async () => (await streams.info('SHOP')).state.messages === 3);
      const sequences = [];
      await until(async () => {
        const { messages = [] } = await reader.read(sequences.at(-1) ?? 0);
        sequences.push(...messages.map(({ sequence }) => sequence));
        return sequences.includes(4);
      });
      expect(sequences).toEqual([2, 4]);
    });
  },
);
