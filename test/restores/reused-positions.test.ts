/** Restores after which neither the length of the ledger nor its hash chain shows anything, and positions that name something else. */
import { test } from 'vitest';
import { managerOf } from '../support/backups.ts';
import { cleanUpAfterAll } from '../support/clean-up.ts';
import { login } from '../support/configured-servers.ts';
import { Listener } from '../support/event-server.ts';
import { recordingLog } from '../support/lost-ledger.ts';
import { patientWith } from '../support/patient-settings.ts';
import { tally } from '../support/tally-machine.ts';
import { until } from '../support/until.ts';
import { startStage, tasks } from './support/restore-stage.ts';

cleanUpAfterAll();

const LEDGER = 'CONCLAVE_default';

async function start() {
  const stage = await startStage({ tool: 'nats' });
  const streams = await managerOf(new URL(stage.direct).host, login);
  const bounds = async () => (await streams.info(LEDGER)).state;
  const lead = (id, settings = {}, more = {}) =>
    stage.agent(id, { servers: stage.direct, priority: 9, settings: patientWith(settings), ...more });
  return { ...stage, streams, bounds, lead };
}

async function typesOn({ url }) {
  const { tasks: counts } = await (await fetch(`${url}/coordination/status`)).json();
  return Object.keys(counts?.by_type ?? {});
}

test.concurrent('a standby and a server notice another ledger of the same length, and leave it alone', async ({
  expect,
}) => {
  const stage = await start();
  const { log, has } = recordingLog();
  const http = await stage.serve();
  const standby = await stage.agent('standby', { log, settings: patientWith({ leaveGraceMs: 1_000 }) });
  const ended = standby.ended.catch((error: unknown) => error);
  const leader = await stage.lead('leader', { leaveGraceMs: 1_000 });
  await until(async () => (await leader.fleet.elect()).leader === 'leader');
  await stage.backUp();
  for (let i = 0; i < 30; i += 1) await leader.fleet.submit({ type: 'lost' });
  const { last_seq: length } = await stage.bounds();
  await until(
    async () => (await (await fetch(`${http.url}/coordination/status`)).json()).sequence === length,
  );
  await stage.streams.delete(LEDGER);
  await until(() => has(/the ledger is missing/));
  stage.proxy.cut();
  await leader.leave().catch(() => undefined);
  await stage.restore();
  const successor = await stage.lead('successor', { leaveGraceMs: 1_000 });
  await successor.fleet.submit({ type: 'later' });
  while ((await stage.bounds()).last_seq < length) await successor.fleet.submit({ type: 'later' });
  // Its handover would make the ledger longer, so it goes into a stream that is then replaced.
  await stage.backUp();
  await successor.leave();
  await stage.restore();
  const before = await stage.bounds();
  stage.proxy.heal();
  await expect.poll(() => typesOn(http)).toEqual(['later']);
  expect(await ended).toMatchObject({ code: 'LEDGER_BROKEN' });
  expect((await stage.bounds()).last_seq).toBe(before.last_seq);
});

test.concurrent('a server notices a restored ledger that has been purged beyond its position', async ({
  expect,
}) => {
  const stage = await start();
  const leader = await stage.lead('leader');
  await stage.backUp();
  const http = await stage.serve();
  await leader.fleet.submit({ type: 'lost' });
  await expect.poll(() => typesOn(http)).toEqual(['lost']);
  const socket = new Listener(`${http.url.replace('http', 'ws')}/coordination/events`);
  await socket.untilKind('hello');
  stage.proxy.cut();
  await leader.leave();
  const { last_seq: length } = await stage.bounds();
  await stage.restore();
  const { fleet } = await stage.lead('successor', {
    snapshotEntries: 20,
    snapshotLookMs: 50,
    ledgerKeptMs: 0,
  });
  while ((await stage.bounds()).first_seq <= length + 1) await fleet.submit({ type: 'later' });
  stage.proxy.heal();
  expect(await socket.ended).toMatchObject({ code: 4410 });
  await expect.poll(() => typesOn(http)).toEqual(['later']);
});

test.concurrent('a request does not take another message for its own, and a cursor beyond the output restarts it', async ({
  expect,
}) => {
  const stage = await start();
  const leader = await stage.lead('leader', {}, { tasks });
  const client = await stage.client();
  const instance = client.named(tally, 'sum');
  await instance.request({ type: 'add', number: 1 }, { orStart: { mark: 1 } });
  const diary = await client.submit({ type: 'diary' });
  await until(async () => (await client.task(diary.id)).status === 'suspended');
  await stage.backUp();
  const output = diary.output();
  let cursor;
  for (const line of ['a', 'b', 'c']) {
    await diary.send(line);
    cursor = (await output.next()).value.cursor;
    await until(async () => (await client.task(diary.id)).status === 'suspended');
  }
  await output.return();
  await client.pause('*');
  const lost = instance.request({ type: 'add', number: 2 }).catch((error: unknown) => error);
  await instance.send({ type: 'add', number: 2 });
  stage.proxy.cut();
  await leader.leave();
  await stage.restore();
  const { fleet } = await stage.lead('successor', {}, { tasks });
  await fleet.named(tally, 'sum').request({ type: 'add', number: 3 });
  stage.proxy.heal();
  expect(await lost).toMatchObject({ code: 'NOT_FOUND' });

  const resumed = fleet.handle(diary.id).output({ after: cursor, follow: false });
  expect((await resumed.next()).value).toEqual({ kind: 'restart', attempt: 1, kept: 0, cursor: '1-0' });
  await resumed.return();
  const { url } = await stage.serve();
  const streamed = await fetch(`${url}/coordination/tasks/${diary.id}/output?follow=false&after=${cursor}`);
  expect(await streamed.text()).toContain('id: 1-0\nevent: restart\n');
});
