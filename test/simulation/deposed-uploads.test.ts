/** A final refusal of an upload needs the proof that its leader still leads. */
import { expect, test } from 'vitest';
import { SECOND, textOf, valueFleet } from './support/value-fleet.ts';

test("a deposed leader does not take its successor's stream for that of another ledger", async () => {
  const { fleet, shelf, hostOf, pass, ask, join } = await valueFleet({ settings: { formatDelayMs: 1 } });
  await join('bo');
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
});
