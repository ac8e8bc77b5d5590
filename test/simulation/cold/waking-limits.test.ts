/** While idle tasks cannot leave, cold ones wake only as far as memory allows, and their senders are told why. */
import { expect, test } from 'vitest';
import { usedBytesOf } from '../../../src/domain/capacity/capacity.ts';
import type { ConclaveError, Handler } from '../../../src/index.ts';
import { MINUTE, SECOND, valueFleet } from '../support/value-fleet.ts';

const KEPT_BYTES = 192_000;
const settings = {
  keptBytesMax: KEPT_BYTES,
  entryBytesMax: 16_000,
  formatDelayMs: 1,
  coldAfterMs: SECOND,
  warmBytes: 1,
  valueGraceMs: 5 * MINUTE,
  requestWindowMs: 5 * SECOND,
};

/** Its payload is short enough to come back into memory with it. */
const listen: Handler = async (_, { receive }) => {
  for (let count = 0; ; count += 1) if ((await receive(`message ${count}`)) === 'end') return count;
};

async function coldListeners(count: number) {
  const simulation = await valueFleet({ tasks: { listen }, settings });
  const { fleet, pass, state, ledger, connectFleet } = simulation;
  const ids: string[] = [];
  while (ids.length < count) {
    const batch = Array.from({ length: 5 }, () => ({ type: 'listen', payload: 'x'.repeat(2_000) }));
    ids.push(...(await fleet.submitMany(batch)).map(({ id }) => id));
    await pass(200);
  }
  await pass(10 * SECOND);
  const peak = { share: 0 };
  ledger.stream.consume(state.sequence, {
    hear: () => void (peak.share = Math.max(peak.share, usedBytesOf(state) / KEPT_BYTES)),
    gone: () => undefined,
  });
  const impatient = await connectFleet({ timeoutMs: 500 });
  /** Returns the ids of the tasks whose message was refused, and the last reason. */
  const sendToAll = async (atOnce: number) => {
    const refused = { ids: [] as string[], reason: '' };
    const send = (id: string) =>
      impatient.send(id, 'hello').catch((error: unknown) => {
        const { code, message } = error as ConclaveError;
        refused.ids.push(id);
        refused.reason = `${code} ${message}`;
      });
    for (let i = 0; i < ids.length; i += atOnce) {
      await simulation.settled(Promise.all(ids.slice(i, i + atOnce).map(send)));
      await pass(100);
    }
    return refused;
  };
  return { ...simulation, ids, peak, sendToAll };
}

test('while the stream awaits the grace, senders wait and the rest of the fleet works', async () => {
  const { fleet, shelf, pass, peak, sendToAll } = await coldListeners(150);
  const contents = shelf.contents!;
  contents.messages.set((contents.last += 1), new Uint8Array(0.93 * contents.bytesMax - shelf.bytes));
  await pass(10 * SECOND);
  const refused = await sendToAll(5);
  expect(refused.reason).toMatch(/^LIMIT_REACHED .*have no room to wake it/);
  expect(peak.share).toBeLessThan(1);
  expect(await (await fleet.submit({ type: 'echo', payload: 1 })).result()).toBe(1);
  expect((await fleet.status()).reasons.join()).toContain('written faster than garbage is removed');

  await pass(25 * MINUTE);
  for (const id of refused.ids) await fleet.send(id, 'hello');
});

test.each([5, 150])(
  'a stream that is full of live data keeps memory within its reserve: %i messages at once',
  async (atOnce) => {
    const { fleet, shelf, pass, peak, sendToAll, state } = await coldListeners(150);
    // As if other data took the rest: what the woken tasks free is not enough for them.
    shelf.contents!.bytesMax = 1_000;
    await pass(10 * SECOND);
    await sendToAll(atOnce);
    await pass(10 * SECOND);
    expect(peak.share).toBeGreaterThan(1);
    expect(peak.share).toBeLessThan(1.75);
    const [held] = (await fleet.tasks({ status: 'pending' })).tasks;
    if (atOnce === 150) expect((await fleet.explain(held!.id)).text).toContain('memory has no room for it');

    shelf.contents!.bytesMax = 2_000_000;
    await pass(2 * MINUTE);
    expect(state.counts.tasks.suspended).toBe(150);
    expect(usedBytesOf(state)).toBeLessThan(KEPT_BYTES / 2);
  },
);
