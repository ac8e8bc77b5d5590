/** Takes every row of `support/survivors.ts` through each kind of restore. The rows share the restore, and the restores run side by side. */
import { beforeAll, describe, expect, test } from 'vitest';
import { cleanUpAfterAll } from '../support/clean-up.ts';
import { tally } from '../support/tally-machine.ts';
import { until } from '../support/until.ts';
import { account, startStage, tasks } from './support/restore-stage.ts';
import { commands, survivors } from './support/survivors.ts';

cleanUpAfterAll();

/** With `isGrown`, the survivors come back only when the ledger has more entries, terms and events than they have seen. */
const restores = [
  { name: '`conclave restore` on the same server', tool: 'conclave', rows: survivors },
  {
    name: '`conclave restore` on a new server, grown',
    tool: 'conclave',
    isReplaced: true,
    isGrown: true,
    rows: { ...survivors, ...commands },
  },
  { name: '`nats stream restore` on a new server', tool: 'nats', isReplaced: true, rows: survivors },
  { name: '`nats stream restore` on the same server, grown', tool: 'nats', isGrown: true, rows: survivors },
];

/** By so many entries the discarded history is longer than a restored one that has not grown. */
const DISCARDED_ENTRIES = 300;

async function sequenceOf(fleet) {
  return (await fleet.status()).sequence;
}

/** `type` is that of a task which marks the history. */
async function change({ fleet, ids }, { type, amounts, elections, reaching }) {
  for (let i = 0; i < elections; i += 1) await fleet.elect();
  while ((await sequenceOf(fleet)) < reaching) await fleet.actor(account, 'filler').call('deposit', 1);
  for (const number of amounts) {
    await fleet.actor(account, 'alice').call('deposit', number);
    await fleet.named(tally, 'sum').request({ type: 'add', number }, { orStart: { mark: 1 } });
    await fleet.send(ids.diary, number);
  }
  await fleet.submit({ type });
  return { type, amounts, sequence: await sequenceOf(fleet) };
}

/** A server that is still reading the ledger tells its clients to try later. */
async function whenReady(http) {
  await until(async () => (await (await fetch(`${http.url}/readyz`)).json()).ready);
  return http;
}

async function startFleet(restore) {
  const stage = await startStage(restore);
  const leader = await stage.agent('leader', { priority: 9 });
  const standby = await stage.agent('standby', { priority: 5 });
  const dormant = await stage.agent('dormant', { tasks });
  const fleet = await stage.client();
  const ids = {
    diary: (await fleet.submit({ type: 'diary' })).id,
    unserved: (await fleet.submit({ type: 'unserved' })).id,
  };
  await fleet.named(tally, 'waited').request({ type: 'add', number: 0 }, { orStart: { mark: 1 } });
  await change({ fleet, ids }, { type: 'kept', amounts: [500], elections: 0, reaching: 0 });
  let fresh;
  return {
    ...stage,
    ...{ leader, standby, dormant, fleet, ids, changes: {} },
    isGrown: restore.isGrown === true,
    isMarked: restore.tool === 'conclave',
    http: await stage.serve(),
    /** A server that has started after the restore. */
    fresh: () => (fresh ??= stage.serve().then(whenReady)),
  };
}

/** Resolves with each row's error or null, as a promise by the row's name. A row that fails does not stop the others. */
async function play(restore) {
  const stage = await startFleet(restore);
  const { changes, isGrown, proxy } = stage;
  await stage.backUp();
  stage.backedUp = await sequenceOf(stage.fleet);
  const rows = Object.entries(restore.rows).map(([name, row]) => ({ name, steps: row(stage), error: null }));
  const advance = async (row) => {
    await row.steps.next().catch((error) => (row.error = error));
    return row.error;
  };
  await Promise.all(rows.map(advance));
  const reaching = stage.backedUp + (isGrown ? 0 : DISCARDED_ENTRIES);
  changes.lost = await change(stage, { type: 'lost', amounts: [10, 20], elections: 2, reaching });
  await Promise.all(rows.map(advance));
  const seen = await sequenceOf(stage.fleet);
  if (isGrown) proxy.cut();
  stage.restoredAt = Date.now();
  await stage.restore();
  // A supervisor starts an agent again when it has ended.
  if (!isGrown) await Promise.allSettled([stage.leader.ended, stage.standby.ended, stage.dormant.ended]);
  stage.fleet = (await stage.agent('successor', { servers: stage.direct, priority: 9, tasks })).fleet;
  if (isGrown) await change(stage, { type: 'grown', amounts: [], elections: 0, reaching: seen + 20 });
  const later = isGrown ? { amounts: [1, 2, 3], elections: 3 } : { amounts: [1], elections: 0 };
  changes.later = await change(stage, { type: 'later', reaching: 0, ...later });
  expect(changes.later.sequence > changes.lost.sequence).toBe(isGrown);
  proxy.heal();
  return new Map(rows.map((row) => [row.name, advance(row)]));
}

describe.concurrent.each(restores)('$name', (restore) => {
  let errors;
  beforeAll(async () => {
    errors = await play(restore);
  });
  test.each(Object.keys(restore.rows))('%s', async (name) => {
    expect(await errors.get(name)).toBeNull();
  });
});
