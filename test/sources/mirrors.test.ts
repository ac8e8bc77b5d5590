/** A source on a mirror that lacks some messages, and on a restored stream whose replicas differ in `created`. */
import { closeSync, openSync } from 'node:fs';
import { join } from 'node:path';
import { connect } from 'nats';
import { expect, test } from 'vitest';
import { defineSource, defineTask } from '../../src/index.ts';
import { sumOf } from '../../src/lib/sum.ts';
import { downloadStream, uploadStream } from '../../src/nats/backup/stream-transfer.ts';
import { openNatsPorts } from '../../src/nats/ports.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { newFolder, newServer, startAgent } from '../support/backups.ts';
import { cleanUp } from '../support/clean-up.ts';
import { startCluster } from '../support/nats-cluster.ts';
import { PATIENCE_MS, until } from '../support/until.ts';
import { range } from './support/source-site.ts';

const book = defineTask('book');

/** The ledger has a server of its own, so that the streams' elections do not concern it. */
async function shop(streamServers) {
  const ledger = await newServer();
  const connection = await connect({ servers: streamServers ?? ledger });
  cleanUp(() => connection.close());
  const { streams } = await connection.jetstreamManager({ timeout: 5_000, checkAPI: false });
  const [booked, skips] = [[], []];
  const { fleet } = await startAgent(ledger, {
    tasks: [book.handle(({ payload }) => void booked.push(payload))],
  });
  const log = { ...silentLog, child: () => log, info: (fields) => fields.skipped && skips.push(fields) };
  const status = async () => (await fleet.status()).sources[0];
  return {
    connection,
    streams,
    fleet,
    booked,
    skips,
    status,
    reaches: (position) => until(async () => (await status())?.position === position),
    async publish(numbers) {
      const js = connection.jetstream({ timeout: PATIENCE_MS });
      for (const each of numbers) await js.publish(each % 2 === 0 ? 'sales.even' : 'sales.odd', String(each));
    },
    read(options) {
      const source = defineSource('sales', {
        route: ({ json }) => ({ task: book.task(json()) }),
        ...options,
      });
      return startAgent(ledger, {
        id: 'reader',
        electable: false,
        log,
        tasks: [source.handle({ connection })],
      });
    },
  };
}

test.each([
  ['all subjects', { gaps: 'skip' }, {}, 5],
  ['some subjects', { subjects: ['sales.even'], gaps: 'skip' }, {}, 5],
  ['a filtered mirror', {}, { filter_subject: 'sales.even' }, undefined],
])('the gaps of a mirror are counted once, and logged: %s', async (_, options, filter, skipped) => {
  const site = await shop();
  const { streams } = site;
  const copied = (last) => until(async () => (await streams.info('COPY')).state.last_seq === last);
  await streams.add({ name: 'SALES', subjects: ['sales.*'] });
  await streams.add({ name: 'COPY', mirror: { name: 'SALES', ...filter } });
  await site.publish(range(1, 4));
  await copied(4);
  const first = await site.read({ stream: 'COPY', ...options });
  await site.reaches(4);
  expect((await site.status()).skipped).toBeUndefined();
  await first.leave();

  // The second gap is beyond the 200 messages of one commit.
  await site.publish(range(5, 500));
  await copied(500);
  for (const sequence of [6, 8, 490, 492, 494]) await streams.deleteMessage('COPY', sequence, false);
  await site.read({ stream: 'COPY', ...options });
  await site.reaches(500);
  expect(await site.status()).toSatisfy((source) => source.state === 'reading' && source.skipped === skipped);
  await until(() => sumOf(site.skips, (each) => each.skipped) === (skipped ?? 0));
  const logged = site.skips.flatMap(({ first: from, last }) => [from, last]);
  expect(logged.toSpliced(1, logged.length - 2)).toEqual(skipped ? [6, 494] : []);
  const count = (_ === 'all subjects' ? 500 : 250) - 5;
  await until(() => site.booked.length === count);
});

test.each([
  ['a mirror', { stream: 'COPY' }, [1, 2, 3], [6, 7, 8]],
  ['some subjects of a mirror', { stream: 'COPY', subjects: ['sales.even'] }, [2], [6, 8]],
  ['a stream that is read whole', { stream: 'SALES' }, [1, 2, 3], [6, 7, 8]],
])('a source stops at a gap, until it is moved beyond that: %s', async (_, options, before, after) => {
  const site = await shop();
  const { streams } = site;
  await streams.add({ name: 'SALES', subjects: ['sales.*'] });
  await streams.add({ name: 'COPY', mirror: { name: 'SALES' } });
  await site.publish(range(1, 8));
  await until(async () => (await streams.info('COPY')).state.last_seq === 8);
  for (const sequence of [4, 5]) await streams.deleteMessage(options.stream, sequence, false);
  await site.read(options);
  await until(async () => (await site.status())?.state === 'stopped');
  expect((await site.fleet.task((await site.status()).task)).error.code).toBe('STREAM_GAP');
  await until(() => site.booked.length === before.length);
  await site.fleet.seekSource('sales', 6);
  await site.reaches(8);
  await until(() => site.booked.length === before.length + after.length);
  expect(site.booked.toSorted()).toEqual([...before, ...after]);
});

test('a consumer with a filter hides no gap that appears while the source runs', async () => {
  const site = await shop();
  const { streams } = site;
  await streams.add({ name: 'SALES', subjects: ['sales.*'] });
  await streams.add({ name: 'COPY', mirror: { name: 'SALES' } });
  await site.publish([1, 2]);
  await site.read({ stream: 'COPY', subjects: ['sales.even'], gaps: 'skip' });
  await site.reaches(2);
  // The source waits with message 4, and reads no further.
  await site.fleet.pause('type:sales');
  await site.publish([3, 4]);
  await until(async () => (await site.status()).lag === 1);
  await site.publish(range(5, 10));
  await until(async () => (await streams.info('COPY')).state.last_seq === 10);
  await streams.deleteMessage('COPY', 8, false);
  await site.fleet.resume('type:sales');
  await site.reaches(10);
  expect((await site.status()).skipped).toBe(1);
});

test("a change of a restored stream's leader does not stop a source, but a recreated stream does", async () => {
  const cluster = await startCluster();
  cleanUp(() => cluster.stop());
  const site = await shop(cluster.urls);
  const { streams, connection } = site;
  /** A cluster does not answer during an election. */
  const eventually = (request) => until(() => request().catch(() => false));
  const config = { name: 'SALES', subjects: ['sales.*'], num_replicas: 3 };
  await eventually(() => streams.add(config));
  await site.publish([1, 2]);
  const ports = await openNatsPorts({
    servers: cluster.urls,
    fleet: 'default',
    role: 'client',
    id: 'ada',
    log: silentLog,
  });
  cleanUp(() => ports.close());
  const [access, path, show] = [
    { bus: ports.plain.bus, timeoutMs: PATIENCE_MS },
    join(newFolder(), 'dump'),
    () => undefined,
  ];
  const fd = openSync(path, 'w');
  const dump = await downloadStream(access, { stream: 'SALES', fd, show });
  closeSync(fd);
  await streams.delete('SALES');
  await until(
    async () => (await uploadStream(access, { ...dump, path, show, isSparse: true })) === 'created',
  );
  const described = async () => {
    let created = '';
    await eventually(async () => {
      const info = await streams.info('SALES');
      ({ created } = info);
      return info.cluster.leader !== undefined && info.cluster.replicas.every(({ current }) => current);
    });
    return { created };
  };
  const changeCreated = async () => {
    const { created } = await described();
    await until(async () => {
      await connection.request('$JS.API.STREAM.LEADER.STEPDOWN.SALES').catch(() => undefined);
      return (await described()).created !== created;
    });
  };
  await described();

  // It has read no message, which could prove a copy.
  const options = { stream: 'SALES', from: 'new' };
  const first = await site.read(options);
  await site.reaches(2);
  await first.leave();
  await changeCreated();
  const second = await site.read(options);
  await site.publish([3]);
  await site.reaches(3);

  // Nor does the stream have the last message that it has read.
  await streams.purge('SALES');
  await changeCreated();
  await site.publish([4]);
  await site.reaches(4);
  await until(() => site.booked.length === 2);

  // A reader that saw the new stream while it was short would stop for that reason.
  await second.leave();
  await streams.delete('SALES');
  await eventually(() => streams.add(config));
  await site.publish(range(1, 6));
  await site.read(options);
  await until(async () => {
    const { state, position } = await site.status();
    return state === 'stopped' || position > 4;
  });
  expect([(await site.status()).position, site.booked.toSorted()]).toEqual([4, [3, 4]]);
});
