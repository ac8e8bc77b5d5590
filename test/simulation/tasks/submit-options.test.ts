/** What a web service submits: a repeated request, a group that is named by its users, and lists of any size. */
import { expect, test } from 'vitest';
import { SECOND, valueFleet } from '../support/value-fleet.ts';

test('with `once`, a name gives its first task however that has ended', async () => {
  let runs = 0;
  const reserve = ({ name }) => {
    runs += 1;
    if (name === 'fails') throw new Error('out of stock');
  };
  const { fleet, pass } = await valueFleet({
    tasks: { reserve },
    settings: { coldAfterMs: SECOND, warmBytes: 1 },
  });
  for (const name of ['works', 'fails']) {
    const task = { type: 'reserve', name, once: true, maxRetries: 0 };
    const [first, twin] = await fleet.submitMany([task, task]);
    await pass(5 * SECOND);
    const again = await fleet.submit(task);
    expect([twin.id, again.id]).toEqual([first.id, first.id]);
    expect(await again.status()).toBe(name === 'works' ? 'completed' : 'failed');
  }
  expect(runs).toBe(2);
  await (await fleet.submit({ type: 'reserve', name: 'works', once: false })).result();
  expect(runs).toBe(3);
  for (const wrong of [{}, { name: 'a', replaces: true }])
    await expect(fleet.submit({ type: 'reserve', once: true, ...wrong })).rejects.toMatchObject({
      code: 'INVALID',
      fields: [{ field: 'once' }],
    });
});

test.each(['user:auth0|abc', 'tenant:Müller GmbH'])(
  'the group %s is paused, limited and listed',
  async (group) => {
    const { fleet, pass } = await valueFleet();
    await fleet.pause(group);
    await fleet.limit(group, { starts: 1, perMs: 60 * SECOND });
    await fleet.submitMany([1, 2].map(() => ({ type: 'echo', group, payload: { group } })));
    const statuses = async () => {
      await pass(SECOND);
      return (await fleet.tasks({ group })).tasks.map(({ status }) => status);
    };
    expect(await statuses()).toEqual(['pending', 'pending']);
    await fleet.resume(group);
    expect(await statuses()).toEqual(['completed', 'pending']);

    const page = await fleet.tasks();
    expect(page.tasks[0].group).toBe(group);
  },
);

test('no group may look like a kind', async () => {
  const { fleet } = await valueFleet();
  for (const wrong of ['tenant:*', 'tenant:a:*', 'tenant: a', 'tenant:a\nb'])
    await expect(fleet.submit({ type: 'echo', group: wrong })).rejects.toMatchObject({ code: 'INVALID' });
});

const lengthy = (count) =>
  Array.from({ length: count }, (_, i) => ({ type: 'length', payload: 'x'.repeat(7_000 - i) }));

test.each([5, 15])(
  'a list of %d small payloads that exceeds an entry is stored, and their keys find them alone',
  async (count) => {
    const { fleet } = await valueFleet();
    const tasks = lengthy(count).map((task, i) => ({ ...task, idempotencyKey: `key-${i}` }));
    const earlier = await fleet.submit(tasks[0]);
    const handles = await fleet.submitMany([...tasks, { type: 'length', payload: 'x'.repeat(50_000) }]);
    expect(await Promise.all(handles.map((each) => each.result()))).toEqual([
      ...tasks.map(({ payload }) => payload.length),
      50_000,
    ]);
    expect([earlier.id, (await fleet.submit(tasks[1])).id]).toEqual([handles[0].id, handles[1].id]);
  },
);

test('single submits that travel together upload nothing', async () => {
  const { fleet, state } = await valueFleet();
  await Promise.all(lengthy(8).map((task) => fleet.submit(task)));
  expect(state.valueStream).toBeNull();
});
