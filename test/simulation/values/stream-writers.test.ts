/** Seals and losses that come between a write to the value stream and its reference. */
import { expect, test } from 'vitest';
import { MINUTE, SECOND, textOf, valueFleet } from '../support/value-fleet.ts';

const tasks = {
  order: async ({ payload }, { receive }) => {
    await receive('ship');
    return payload;
  },
};

test.each([
  ['an upload', 10_000, MINUTE],
  ['an idle task', 1_000, SECOND],
])('no seal overtakes %s whose acknowledgement is late', async (_, bytes, coldAfterMs) => {
  const settings = { formatDelayMs: 1, snapshotLookMs: 100, coldAfterMs, warmBytes: 1 };
  const { fleet, shelf, world, pass, state } = await valueFleet({ tasks, settings });
  const write = shelf.write.bind(shelf);
  shelf.write = (message, answer) => write(message, (outcome) => world.after(SECOND, () => answer(outcome)));
  const task = await fleet.submit({ type: 'order', payload: textOf(bytes) });
  await pass(10 * SECOND);
  expect(state.valueStream).toMatchObject({ last: 1, sealed: 0 });
  await task.send({});
  expect(await task.result()).toBe(textOf(bytes));
});

test('a copy that the stream has lost does not replace its original', async () => {
  const { fleet, shelf, pass, ask } = await valueFleet();
  const payload = textOf(40_000);
  const task = await fleet.submit({ type: 'echo', payload, delayMs: 2 * MINUTE });
  const { contents } = shelf;
  const originals = contents.last;
  const garbage = await fleet.submit({ type: 'length', payload: textOf(280_000, 'x'), delayMs: MINUTE });
  // The first copy is acknowledged, and the second keeps the round open.
  const write = shelf.write.bind(shelf);
  let copies = 0;
  shelf.write = (message, answer) => {
    copies += 1;
    if (copies !== 2) write(message, answer);
  };
  await garbage.cancel();
  await fleet.delete(garbage.id);
  for (let ms = 0; ms < MINUTE; ms += 100) if (copies < 2) await pass(100);
  expect(copies).toBe(2);
  for (; contents.last > originals; contents.last -= 1) contents.messages.delete(contents.last);
  expect(await ask('api.remove', { lostValues: true })).toEqual({ lost: 0 });
  await pass(3 * MINUTE);
  expect(await fleet.task(task.id)).toMatchObject({ status: 'completed' });
  expect(await task.result()).toBe(payload);
});

test.each([
  [
    'a range',
    (contents) => {
      contents.messages.clear();
      contents.last = 0;
    },
  ],
  ['single records', ({ messages }) => messages.forEach((message) => message.fill(0))],
])('an upload is repeated after the accepted loss of %s', async (_, damage) => {
  const { fleet, shelf, ask, checks, pass } = await valueFleet({ settings: { formatDelayMs: 1 } });
  await fleet.submit({ type: 'later', payload: textOf(10_000) });
  const data = Buffer.from(JSON.stringify('x'.repeat(9_000))).toString('base64');
  const upload = () =>
    ask('api.submit', { upload: 'upload-1', bytes: 9_002, data }, { 'Conclave-Value': 'upload' });
  const submit = () => ask('api.submit', { type: 'length', payloadUpload: 'upload-1' });
  const accept = () => ask('api.remove', { lostValues: true, scan: 'the-only-scan' });
  await upload();
  checks.isDamaged = true;
  damage(shelf.contents);
  while ((await accept()).scanning !== undefined) await pass(SECOND);
  expect(await submit()).toMatchObject({ code: 'NOT_FOUND' });
  await upload();
  const { id } = await submit();
  await pass(SECOND);
  expect(await fleet.task(id)).toMatchObject({ status: 'completed', result: 9_000 });
});
