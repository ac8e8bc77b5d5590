/** A record that is missing or fails its digest is read again. Its tasks wait at no cost, and all others go on. */
import { describe, expect, test } from 'vitest';
import { damagedFleet, flaws, kinds } from '../support/damaged-fleet.ts';
import { MINUTE, SECOND, textOf } from '../support/value-fleet.ts';

describe.each(kinds)('%s', (kind) => {
  test.each(flaws)('that %s holds only its own task, until it can be read', async (flaw) => {
    const { fleet, waiting, damage, pass, reasons, events, ask } = await damagedFleet();
    const [hurt, sound] = [await waiting(kind, 'hurt'), await waiting(kind, 'sound')];
    const { sequence, repair } = damage(hurt, kind, flaw);
    for (const task of [hurt, sound]) await task.send('go');
    await pass(2 * SECOND);
    expect(await sound.status()).toBe('completed');
    const named = expect.stringContaining(`\`${hurt.id}\``);
    expect(await ask('api.barrier', {}, { 'Conclave-Value': 'probe' })).toMatchObject({
      damage: { text: named },
    });
    expect(await reasons()).toBe('');

    const assigned = events('task.assigned').length;
    await pass(30 * SECOND);
    expect(events('task.assigned')).toHaveLength(assigned);
    expect(await fleet.explain(hurt.id)).toMatchObject({
      status: 'pending',
      text: expect.stringContaining(`message ${sequence} of the value stream ${flaw}`),
    });
    expect(await reasons()).toEqual(named);
    expect(await reasons()).toMatch(/step-down.*peer-remove.*backup.*accept-loss --dry-run/);

    repair();
    expect(await hurt.result()).toBe(true);
    expect(await reasons()).toBe('');
    expect(events('task.attemptFailed')).toEqual([]);
  });
});

test('the fleet is healthy again once the task of an unreadable record is deleted', async () => {
  const { fleet, waiting, damage, pass, reasons } = await damagedFleet();
  const hurt = await waiting('a core', 'hurt');
  damage(hurt, 'a core', 'is missing');
  expect(await fleet.task(hurt.id)).toMatchObject({ incomplete: expect.stringContaining('is missing') });
  await pass(10 * SECOND);
  expect(await reasons()).toContain(hurt.id);
  await hurt.cancel({ force: true });
  await fleet.delete(hurt.id);
  await pass(2 * SECOND);
  expect(await reasons()).toBe('');
});

test('the task of an unreadable record can be found, awaited and cancelled by its name', async () => {
  const { fleet, waiting, damage, pass } = await damagedFleet();
  const { repair } = damage(await waiting('a core', 'hurt', { name: 'ann' }), 'a core', 'is missing');
  const named = fleet.named('keep', 'ann');
  expect(await named.status()).toBe('suspended');
  const outcome = named.outcome();
  await pass(MINUTE);
  expect(await named.cancel({ force: true })).toBe('cancelled');
  repair();
  expect(await outcome).toMatchObject({ status: 'cancelled' });
});

test('a view keeps the preview of an unreadable result, and `result` waits for it', async () => {
  const { fleet, shelf, pass } = await damagedFleet();
  const task = await fleet.submit({ type: 'make', payload: 20_000 });
  await pass(SECOND);
  shelf.contents!.messages.get(1)![9]! ^= 1;
  expect(await fleet.task(task.id)).toMatchObject({ result: null, resultPreview: {} });
  const result = task.result();
  await pass(MINUTE);
  shelf.contents!.messages.get(1)![9]! ^= 1;
  expect(await result).toBe(textOf(20_000, 'made'));
});

test('an attempt gives its slot back while the stream does not answer for its saved values', async () => {
  const { fleet, waiting, shelf, pass, state } = await damagedFleet();
  const task = await waiting('a saved segment', 'hurt', { runTimeoutMs: undefined });
  const { sequence } = [...state.tasks.values()][0]!.segments!.find(({ kind }) => kind === 'saved')!
    .parts[0]!;
  const read = shelf.read.bind(shelf);
  shelf.read = (wanted) =>
    wanted.sequence === sequence ? { kind: 'unavailable', reason: 'disk error' } : read(wanted);
  await task.send('go');
  await pass(SECOND);
  const other = await fleet.submit({ type: 'echo', payload: 1 });
  await pass(20 * SECOND);
  expect(await other.status()).toBe('completed');
  Reflect.deleteProperty(shelf, 'read');
  expect(await task.result()).toBe(true);
});

test('the unreadable result of a cold task keeps no other outcome from its client', async () => {
  const { fleet, damage, pass, connectFleet } = await damagedFleet({
    tasks: { run: async (_, { sleep }) => sleep('a moment', 101).then(() => textOf(5_000, 'made')) },
  });
  const hurt = await fleet.submit({ type: 'run' });
  await pass(5 * SECOND);
  const sound = await fleet.submit({ type: 'echo', payload: 1 });
  await pass(3 * SECOND);
  const { repair } = damage(hurt, 'a core', 'is missing');
  const other = await connectFleet();
  const [late, soon] = [other.handle(hurt.id).result(), other.handle(sound.id).result()];
  expect(await soon).toBe(1);
  repair();
  expect(await late).toBe(textOf(5_000, 'made'));
});
