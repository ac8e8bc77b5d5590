/** A final refusal needs the proof that its leader still leads. */
import { expect, test } from 'vitest';
import { leaderIsBusy } from '../../../src/domain/base/errors.ts';
import { silentLog } from '../../../src/runtime/messaging/log.ts';
import { refuse } from '../../../src/runtime/messaging/respond.ts';
import { SECOND, textOf, valueFleet } from '../support/value-fleet.ts';

test("a deposed leader does not take its successor's stream for that of another ledger", async () => {
  const { fleet, shelf, hostOf, pass, ask, join } = await valueFleet({
    ids: [],
    settings: { formatDelayMs: 1 },
  });
  const warnings: string[] = [];
  const log = { ...silentLog, warn: (_: unknown, text: string) => void warnings.push(text) };
  for (const id of ['ada', 'bo']) await join(id, { log });
  await pass(SECOND);
  const stalled = hostOf((await fleet.status()).leader!);
  // The leader stalls with an upload in its socket.
  stalled.pause();
  const opening = { upload: 'upload-1', bytes: 280_000 };
  const reply = ask('api.submit', opening, { 'Conclave-Value': 'upload' }, 120 * SECOND);
  await pass(30 * SECOND);
  await fleet.submit({ type: 'later', payload: textOf(50_000) });
  expect(shelf.contents!.last).toBeGreaterThan(0);
  stalled.resume();
  expect(await reply).not.toMatchObject({ code: 'TOO_LARGE' });
  expect(warnings.join()).not.toContain('nats stream rm');
});

test('a leader that cannot append gives no final refusal', async () => {
  const { shelf, ledger, ask, pass } = await valueFleet({ settings: { formatDelayMs: 1 } });
  await pass(SECOND);
  shelf.refusal = 'maximum number of streams reached';
  ledger.receive = () => undefined;
  const opening = { upload: 'upload-1', bytes: 280_000 };
  expect(await ask('api.submit', opening, { 'Conclave-Value': 'upload' })).not.toMatchObject({
    code: 'TOO_LARGE',
  });
});

test('nothing is written to a new stream before the ledger has its id', async () => {
  const { fleet, shelf, ledger, pass } = await valueFleet({ settings: { formatDelayMs: 1 } });
  await pass(SECOND);
  const receive = ledger.receive.bind(ledger);
  ledger.receive = () => undefined;
  const submits = [];
  for (let i = 0; i < 8; i += 1) {
    submits.push(fleet.submit({ type: 'length', payload: textOf(20_000, i) }));
    await pass(SECOND / 2);
  }
  expect(shelf.contents!.last).toBe(0);
  ledger.receive = receive;
  expect(await Promise.all(submits)).toHaveLength(8);
});

test('a batch is stored once, although a busy former leader refuses each try before the leader replies', async () => {
  const { connectFleet, ledger, pass, settled, world } = await valueFleet({ settings: { formatDelayMs: 1 } });
  const fleet = await connectFleet();
  const { term } = await fleet.status();
  let refusals = 0;
  const { bus } = world.host('former').ports('default');
  bus.subscribe('conclave.default.api.submit', (message) => {
    if (refusals === 3) return;
    refusals += 1;
    refuse(message, leaderIsBusy('busy'), { term, sequence: 1 });
  });
  await pass(SECOND);
  const receive = ledger.receive.bind(ledger);
  ledger.receive = (...args) => world.after(400, () => receive(...args));
  await settled(Promise.all([1, 2].map((payload) => fleet.submit({ type: 'later', payload }))));
  expect([refusals, (await fleet.tasks({ type: 'later' })).total]).toEqual([3, 2]);
});
