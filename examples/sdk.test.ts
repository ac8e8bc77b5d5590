/**
 * Every method of the SDK, used once. The tests run in a simulated fleet, and are the same calls on NATS.
 */
import { afterAll, expect, test } from 'vitest';
import { createMachine } from 'xstate';
import { z } from 'zod';
import { ConclaveError, defineActor, defineSource, defineTask, defineWorkflow } from 'conclave';
import { defineMachine } from 'conclave/machines';
import { simulateFleet } from 'conclave/testing';

const { joinFleet, connectFleet, settled, stream } = simulateFleet({ seed: 1 });

// All examples share this setup.
const scan = defineTask('scan', {
  payload: z.object({ path: z.string() }),
  result: z.object({ found: z.number() }),
});
const ada = await joinFleet({
  id: 'ada',
  capabilities: ['disk'],
  slots: 4,
  tasks: [
    scan.handle(({ payload }, { write }) => {
      if (payload.path === '/gone') throw new Error('no such folder');
      write(`scanning ${payload.path}`);
      return { found: payload.path.length };
    }),
  ],
  vote: ({ type }) => (type === 'policy_change' ? 'approve' : 'abstain'),
});
const fleet = await connectFleet();

afterAll(() => ada.leave());

test('joinFleet', async () => {
  const bob = await joinFleet({
    id: 'bob',
    capabilities: ['gpu'],
    tasks: [scan.handle(async ({ payload }) => ({ found: payload.path.length }))],
    vote: () => 'approve',
  });
  expect(bob.state).toContain('active');
  const task = await fleet.submit(scan, { path: '/etc' }, { requiredCapabilities: ['gpu'] });
  expect(await task.result()).toEqual({ found: 4 });
  await bob.leave();
});

test('connectFleet', async () => {
  const client = await connectFleet({ timeoutMs: 5_000, settings: { maxRetries: 5 } });
  expect((await client.status()).leader).toBe('ada');
  await client.close();
});

test('defineTask', async () => {
  const resize = defineTask('resize', {
    payload: z.object({ file: z.string(), width: z.number().default(800) }),
    result: z.object({ bytes: z.number() }),
    defaults: ({ file }) => ({ target: file, maxRetries: 5 }),
  });
  expect(resize.task({ file: 'cat.png' })).toMatchObject({ type: 'resize', target: 'cat.png' });
});

test('defineWorkflow', async () => {
  class CardDeclined extends Error {}
  const order = defineWorkflow('order', { errors: { CardDeclined }, steps: { timeoutMs: 30_000 } });
  const handler = order.handle(async (_, { step, now, uuid }) => {
    const offer = await step('offer', () => ({ id: uuid('offer'), expiresAt: new Date('2099-01-01') }));
    return offer.expiresAt.getTime() > now();
  });
  const orders = await joinFleet({ id: 'orders', tasks: [handler] });
  expect(await (await fleet.submit(order)).result()).toBe(true);
  await orders.leave();
});

test('type.task', async () => {
  const [etc, usr] = await fleet.submitMany([
    scan.task({ path: '/etc' }),
    scan.task({ path: '/usr/bin' }, { priority: 9 }),
  ]);
  expect([(await etc.result()).found, (await usr.result()).found]).toEqual([4, 8]);
});

test('type.handle', async () => {
  const slowScan = scan.handle(async ({ payload, attempt }, { signal, progress }) => {
    progress(0.5, `attempt ${attempt}`);
    signal.throwIfAborted();
    return { found: payload.path.length };
  });
  const eve = await joinFleet({ id: 'eve', capabilities: ['slow'], tasks: [slowScan] });
  const task = await fleet.submit(scan, { path: '/etc' }, { requiredCapabilities: ['slow'] });
  expect(await task.result()).toEqual({ found: 4 });
  await eve.leave();
});

test('fleet.submit', async () => {
  const task = await fleet.submit(scan, { path: '/etc' }, { priority: 9, maxRetries: 5 });
  expect(await task.result()).toEqual({ found: 4 });
  // Without a definition: the payload is not checked, and the result is `unknown`.
  const plain = await fleet.submit({ type: 'scan', payload: { path: '/etc' } });
  expect(await plain.result()).toEqual({ found: 4 });
});

test('fleet.submitMany', async () => {
  const tasks = await fleet.submitMany(scan, [{ path: '/etc' }, { path: '/usr' }], { priority: 2 });
  const results = await Promise.all(tasks.map((task) => task.result()));
  expect(results).toEqual([{ found: 4 }, { found: 4 }]);
});

test('fleet.submitToEach', async () => {
  const tasks = await fleet.submitToEach(scan, { path: '/etc' });
  for (const task of tasks) expect(await task.result()).toEqual({ found: 4 });
  expect(tasks.length).toBeGreaterThan(0);
});

test('fleet.handle', async () => {
  const { id } = await fleet.submit(scan, { path: '/etc' });
  // Later, perhaps in another process, which knows the id.
  const { found } = await fleet.handle(id, scan).result();
  expect(found).toBe(4);
});

test('task.status', async () => {
  const task = await fleet.submit(scan, { path: '/etc' }, { delayMs: 60_000 });
  expect(await task.status()).toBe('scheduled');
  await task.cancel();
});

test('task.assigned', async () => {
  const task = await fleet.submit(scan, { path: '/etc' });
  expect(await task.assigned()).toEqual({ agent: 'ada', attempt: 1 });
});

test('task.outcome', async () => {
  const task = await fleet.submit(scan, { path: '/gone' }, { maxRetries: 0 });
  const outcome = await task.outcome();
  if (outcome.status === 'completed') expect(outcome.result.found).toBeGreaterThan(0);
  else expect(outcome.error?.message).toBe('no such folder');
});

test('task.result', async () => {
  const task = await fleet.submit(scan, { path: '/gone' }, { maxRetries: 0 });
  await expect(task.result()).rejects.toThrow('no such folder');
});

test('task.output', async () => {
  const task = await fleet.submit(scan, { path: '/etc' });
  const values: unknown[] = [];
  for await (const piece of task.output()) if (piece.kind === 'value') values.push(piece.value);
  expect(values).toEqual(['scanning /etc']);
});

test('task.cancel', async () => {
  const task = await fleet.submit(scan, { path: '/etc' }, { delayMs: 60_000 });
  expect(await task.cancel()).toBe('cancelled');
});

test('fleet.task', async () => {
  const task = await fleet.submit(scan, { path: '/etc' });
  await task.result();
  const { payload, attempts } = await fleet.task(task.id);
  expect(payload).toEqual({ path: '/etc' });
  expect(attempts).toMatchObject([{ agent: 'ada', end: 'completed' }]);
});

test('fleet.tasks', async () => {
  const { tasks, total, next } = await fleet.tasks({
    type: 'scan',
    status: 'failed',
    order: 'newest',
    limit: 1,
  });
  expect(tasks[0]?.error?.message).toBe('no such folder');
  // `next` is the cursor of the page behind it.
  expect([total, next === null]).toEqual([2, false]);
});

test('fleet.explain', async () => {
  const task = await fleet.submit(scan, { path: '/etc' }, { requiredCapabilities: ['gpu'] });
  expect((await fleet.explain(task.id)).text).toContain('gpu');
  await task.cancel();
});

test('fleet.failures', async () => {
  await (await fleet.submit({ type: 'backup', expiresMs: 1_000 })).outcome();
  const { groups } = await fleet.failures({ since: '1h', type: 'backup' });
  expect(groups).toMatchObject([{ count: 1, rootCause: { code: 'EXPIRED' } }]);
  expect(await fleet.retryMany({ cause: groups[0]?.cause }, { dryRun: true })).toMatchObject({ count: 1 });
});

test('fleet.types', async () => {
  await (await fleet.submit(scan, { path: '/etc' })).result();
  const { types } = await fleet.types({ type: 'scan' });
  expect(types[0]?.runMs?.p95).toBeLessThan(1_000);
});

test('fleet.type', async () => {
  await (await fleet.submit(scan, { path: '/etc' })).result();
  const { versions } = await fleet.type('scan');
  expect(versions[0]?.completed).toBeGreaterThan(0);
});

test('fleet.storage', async () => {
  await fleet.submit(scan, { path: '/etc' });
  const { types } = await fleet.storage();
  expect(types.find(({ type }) => type === 'scan')?.memoryBytes).toBeGreaterThan(0);
});

test('fleet.cancel', async () => {
  const { id } = await fleet.submit(scan, { path: '/etc' }, { delayMs: 60_000 });
  expect(await fleet.cancel(id)).toBe('cancelled');
});

test('fleet.delete', async () => {
  const task = await fleet.submit(scan, { path: '/home/ada' });
  await task.result();
  await fleet.delete(task.id);
  await expect(fleet.task(task.id)).rejects.toMatchObject({ code: 'NOT_FOUND' });
});

test('fleet.deleteMany', async () => {
  await (await fleet.submit(scan, { path: '/home/ada' }, { group: 'user:ada' })).result();
  const { count, before } = await fleet.deleteMany({ group: 'user:ada' }, { dryRun: true });
  expect(count).toBe(1);
  await fleet.deleteMany({ group: 'user:ada' }, { before });
});

test('fleet.countTasks', async () => {
  await fleet.submitMany(scan, [{ path: '/etc' }, { path: '/usr' }], { tags: ['nightly'] });
  expect(await fleet.countTasks({ type: scan, tag: 'nightly' })).toEqual({ total: 2 });
});

test('fleet.sendMany', async () => {
  const reader = await fleet.submit({ type: 'reader', tags: ['news'] });
  const { count } = await fleet.sendMany(
    { type: 'reader', tag: 'news' },
    { type: 'issue' },
    { idempotencyKey: 'issue-1' },
  );
  expect(count).toBe(1);
  await reader.cancel();
});

test('fleet.cancelMany', async () => {
  await fleet.submitMany(scan, [{ path: '/etc' }, { path: '/usr' }], { delayMs: 60_000 });
  const { count, before } = await fleet.cancelMany({ type: 'scan' }, { dryRun: true });
  expect(count).toBe(2);
  // What was submitted since then is left alone.
  await fleet.cancelMany({ type: 'scan' }, { before });
});

test('fleet.retry', async () => {
  const task = await fleet.submit(scan, { path: '/gone' }, { maxRetries: 0 });
  await task.outcome();
  await fleet.retry(task.id);
  expect((await task.outcome()).attempt).toBe(2);
});

test('fleet.planRetry', async () => {
  const task = await fleet.submit(scan, { path: '/gone' }, { maxRetries: 0 });
  await task.outcome();
  const { repeats } = await fleet.planRetry(task.id, { fresh: true });
  expect(repeats).toEqual([]);
  await fleet.delete(task.id);
});

test('fleet.retryMany', async () => {
  const { count } = await fleet.retryMany({ type: 'scan', status: 'failed' });
  expect(count).toBe(3);
});

test('fleet.propose', async () => {
  const { approved, approve } = await fleet.propose({
    type: 'policy_change',
    data: { threshold: 0.95 },
    panel: ['disk'],
  });
  expect({ approved, approve }).toEqual({ approved: true, approve: 1 });
});

test('fleet.openProposal', async () => {
  const id = await fleet.openProposal({ type: 'wipe_disk', people: ['alice'], timeoutMs: 60_000 });
  expect((await fleet.proposal(id)).people?.awaited).toEqual(['alice']);
});

test('fleet.vote', async () => {
  const proposal = await fleet.openProposal({ type: 'wipe_disk', people: ['alice'] });
  await fleet.vote({ proposal, person: 'alice', decision: 'reject', reason: 'it is the mail server' });
  expect((await fleet.decision(proposal)).approved).toBe(false);
});

test('fleet.decision', async () => {
  const id = await fleet.openProposal({ type: 'policy_change', panel: ['disk'] });
  const { status, approvalRate } = await fleet.decision(id);
  expect({ status, approvalRate }).toEqual({ status: 'approved', approvalRate: 1 });
});

test('fleet.proposal', async () => {
  const id = await fleet.openProposal({ type: 'policy_change', panel: ['disk'] });
  const { ballots } = (await fleet.decision(id)).proposal;
  expect((await fleet.proposal(id)).ballots).toEqual(ballots);
});

test('fleet.proposals', async () => {
  const { proposals } = await fleet.proposals({ status: 'rejected' });
  expect(proposals.map(({ type }) => type)).toEqual(['wipe_disk']);
});

test('fleet.agent', async () => {
  const { state, handles, running } = await fleet.agent('ada');
  expect({ state, handles, running }).toEqual({ state: 'alive', handles: ['scan'], running: 0 });
});

test('fleet.agents', async () => {
  const able = await fleet.agents({ state: 'alive', capability: 'disk' });
  expect(able.map(({ id }) => id)).toEqual(['ada']);
});

test('fleet.pause', async () => {
  await fleet.pause('type:scan', { reason: 'a new rule set' });
  expect((await fleet.status()).pauses).toMatchObject([{ name: 'type:scan', reason: 'a new rule set' }]);
  await fleet.resume('type:scan');
});

test('fleet.limit', async () => {
  await fleet.limit('tenant:*', { running: 2 });
  await fleet.limit('type:ask', { starts: 400_000, perMs: 60_000 });
  const task = await fleet.submit({ type: 'ask', group: 'tenant:acme', cost: 500_000 });
  expect(await task.outcome()).toMatchObject({ status: 'failed', error: { code: 'COST_EXCEEDS_LIMIT' } });
  await fleet.limit('type:ask', null);
});

test('fleet.limits', async () => {
  await fleet.limit('tenant:*', { running: 2 });
  expect(await fleet.limits()).toMatchObject([{ name: 'tenant:*', running: 2, active: 0, held: 0 }]);
});

test('fleet.retire', async () => {
  await fleet.retire('ada', { reason: 'rolled back' });
  expect(await fleet.agent('ada')).toMatchObject({ state: 'alive', retired: true });
  await fleet.resume('ada');
});

test('fleet.drain', async () => {
  await fleet.drain('ada');
  expect((await fleet.agent('ada')).state).toBe('draining');
  await fleet.resume('ada');
});

test('fleet.resume', async () => {
  await fleet.drain('ada');
  await fleet.resume('ada');
  expect((await fleet.agent('ada')).state).toBe('alive');
});

test('fleet.lowerVersion', async () => {
  const task = await fleet.submit(scan, { path: '/etc' }, { minVersion: 2 });
  expect(await fleet.lowerVersion(scan, 1, { reason: 'rolled back' })).toEqual({ count: 1 });
  await task.result();
});

test('defineSource', async () => {
  const counter = defineWorkflow('count');
  const clicks = defineSource('clicks', {
    stream: 'CLICKS',
    route: ({ json }) => [{ to: { type: counter, name: 'home' }, message: json() }],
  });
  const task = await fleet.submit(counter, null, { name: 'home', once: true });
  const tasks = [clicks.handle(), counter.handle((_, { receive }) => receive('click'))];
  const agent = await joinFleet({ id: 'clicks', tasks });
  stream('CLICKS').publish('clicks.home', { type: 'click' });
  expect(await task.result()).toEqual({ type: 'click' });
  await agent.leave();
  await fleet.removeSource(clicks);
});

test('fleet.seekSource', async () => {
  stream('FILES').publish('files.added', { path: '/etc' });
  const files = defineSource('files', { stream: 'FILES', from: 'new', route: () => [] });
  const reader = await joinFleet({ id: 'reader', tasks: [files.handle()] });
  await fleet.seekSource(files, 2, { reason: 'skip the first file' });
  expect((await fleet.status()).sources).toMatchObject([{ name: 'files', position: 1 }]);
  await reader.leave();
});

test('fleet.removeSource', async () => {
  await fleet.removeSource('files');
  expect((await fleet.status()).sources).toBeUndefined();
});

test('fleet.settings', async () => {
  const keeper = await joinFleet({ id: 'keeper', settings: { endedRunsMs: 365 * 86_400_000 } });
  await keeper.leave();
  const { settings } = await fleet.settings();
  expect(settings.find(({ name }) => name === 'endedRunsMs')).toMatchObject({ by: 'keeper' });
});

test('fleet.resetSetting', async () => {
  await fleet.resetSetting('endedRunsMs', { reason: 'a month is enough' });
  const { settings } = await fleet.settings();
  expect(settings.find(({ name }) => name === 'endedRunsMs')).toMatchObject({ by: null });
});

test('fleet.remove', async () => {
  const lost = await joinFleet({ id: 'lost' });
  await fleet.remove('lost');
  await expect(settled(lost.ended)).rejects.toMatchObject({ code: 'REMOVED' });
});

test('fleet.status', async () => {
  const { health, reasons, tasks } = await fleet.status({ timeoutMs: 2_000 });
  expect({ health, reasons }).toEqual({ health: 'healthy', reasons: [] });
  expect(tasks.byType['scan']).toBeGreaterThan(10);
});

test('fleet.metrics', async () => {
  const { agents, leadership } = await fleet.metrics();
  expect([agents.alive, leadership.leader]).toEqual([1, 'ada']);
});

test('fleet.election', async () => {
  const { leader, term, terms } = await fleet.election();
  expect(terms.at(-1)).toMatchObject({ leader, term });
});

test('fleet.elect', async () => {
  const before = await fleet.election();
  const { leader, term } = await fleet.elect();
  expect({ leader, term }).toEqual({ leader: 'ada', term: before.term + 1 });
});

test('fleet.onEvent', async () => {
  const ended = new Promise((resolve) => {
    const listening = fleet.onEvent('task.completed', ({ id }) => {
      listening.close();
      resolve(id);
    });
  });
  const task = await fleet.submit(scan, { path: '/etc' });
  expect(await settled(ended)).toBe(task.id);
});

test('fleet.toString', async () => {
  await fleet.status();
  expect(String(fleet)).toMatch(/^Fleet\(default: 1 agents, 1 alive, leader ada, term 2, \d+ tasks\)$/);
});

test('fleet.schedule', async () => {
  const spec = { cron: '30 2 * * *', timezone: 'Europe/Berlin', task: { type: 'backup' } };
  const { next } = await fleet.schedule('nightly', spec);
  expect(next).toHaveLength(5);
  await fleet.schedule('nightly', null);
});

test('fleet.schedules', async () => {
  await fleet.schedule('sweep', { everyMs: 600_000, task: { type: 'sweep' } });
  expect(await fleet.schedules()).toMatchObject([{ name: 'sweep', ticks: 0, skipped: 0 }]);
});

test('fleet.statecharts', async () => {
  const door = defineMachine('door', createMachine({ initial: 'shut', states: { shut: {} } }));
  const porter = await joinFleet({ id: 'porter', tasks: [door.handle()] });
  await fleet.submit(door, undefined, { name: 'front', once: true });
  await fleet.named(door, 'front').waitFor('shut');
  const [chart] = await fleet.statecharts({ type: 'door' });
  expect(chart?.states).toMatchObject([{ state: 'shut', open: 1 }]);
  await fleet.named(door, 'front').cancel();
  await porter.leave();
});

test('fleet.check', async () => {
  const gate = (state: string) =>
    defineMachine('gate', createMachine({ initial: state, states: { [state]: {} } }));
  const porter = await joinFleet({ id: 'porter', tasks: [gate('shut').handle()] });
  const task = await fleet.submit(gate('shut'), undefined, { name: 'east', once: true });
  await fleet.named(gate('shut'), 'east').waitFor('shut');
  const { states } = await fleet.check(gate('closed'));
  expect(states).toMatchObject([{ states: ['shut'], count: 1, examples: [{ name: 'east' }] }]);
  await task.cancel();
  await porter.leave();
});

test('fleet.runSchedule', async () => {
  await fleet.schedule('sweep', { everyMs: 600_000, task: { type: 'sweep' } });
  const { id } = await fleet.runSchedule('sweep');
  expect((await fleet.task(id)).tick).toMatchObject({ schedule: 'sweep', isManual: true });
});

test('task.send', async () => {
  const task = await fleet.submit(scan, { path: '/etc' }, { delayMs: 60_000 });
  expect(await task.send({ type: 'hint', path: '/etc/ssh' })).toMatchObject({ number: 1 });
});

test('fleet.send', async () => {
  const { id } = await fleet.submit(scan, { path: '/etc' }, { delayMs: 60_000 });
  const first = await fleet.send(id, { type: 'hint' }, { idempotencyKey: 'hint-7' });
  expect(await fleet.send(id, { type: 'hint' }, { idempotencyKey: 'hint-7' })).toEqual(first);
});

test('fleet.cancelReminder', async () => {
  const { id } = await fleet.submit(scan, { path: '/etc' }, { delayMs: 60_000 });
  await fleet.send(id, { type: 'hurry' }, { delayMs: 30_000, reminder: 'nudge' });
  expect(await fleet.cancelReminder(id, 'nudge')).toBe(true);
});

test('fleet.reminders', async () => {
  const { id } = await fleet.submit(scan, { path: '/etc' }, { delayMs: 60_000 });
  await fleet.send(id, { type: 'hurry' }, { delayMs: 30_000, reminder: 'nudge' });
  expect(await fleet.reminders(id)).toMatchObject({ total: 1, first: [{ name: 'nudge', type: 'hurry' }] });
});

test('fleet.request', async () => {
  const greeter = defineWorkflow('greeter');
  const handler = greeter.handle(async (_, { accept }) => {
    const { message, reply } = await accept('name', { schema: z.string() });
    await reply(`hello, ${message}`);
  });
  const host = await joinFleet({ id: 'host', tasks: [handler] });
  const { id } = await fleet.submit(greeter);
  expect(await fleet.request(id, 'Grace', { timeoutMs: 5_000 })).toBe('hello, Grace');
  await host.leave();
});

test('fleet.actor', async () => {
  const counter = defineActor('counter', {
    state: () => ({ count: 0 }),
    methods: { add: ({ state }, amount: number) => (state.count += amount) },
  });
  const host = await joinFleet({ id: 'counting', tasks: [counter.handle()] });
  expect(await fleet.actor(counter, 'visits').call('add', 2)).toBe(2);
  await host.leave();
});

test('fleet.migrate', async () => {
  const meter = { state: () => ({ kWh: 0 }), methods: { read: () => null } };
  const [plain, indexed] = [
    defineActor('meter', meter),
    defineActor('meter', { ...meter, index: { kWh: ({ kWh }) => kWh } }),
  ];
  const before = await joinFleet({ id: 'metering', tasks: [plain.handle()] });
  await fleet.actor(plain, 'hall').call('read');
  await before.leave();
  const after = await joinFleet({ id: 'metering', tasks: [indexed.handle()] });
  expect(await fleet.migrate(indexed)).toEqual({ count: 1, failed: [], remaining: 0 });
  await after.leave();
});

test('fleet.named', async () => {
  const nightly = fleet.named(scan, 'nightly');
  const { isStarted } = await nightly.send({ type: 'hint' }, { orStart: { path: '/etc' } });
  expect([isStarted, await nightly.result()]).toEqual([true, { found: 4 }]);
});

test('fleet.tries', async () => {
  const task = await fleet.submit(scan, { path: '/etc' });
  await task.result();
  expect((await fleet.tries(task.id)).tries).toMatchObject([{ number: 1, status: 'completed', error: null }]);
});

test('fleet.workflow', async () => {
  const task = await fleet.submit(scan, { path: '/etc' }, { delayMs: 60_000 });
  await task.send({ type: 'hint' });
  expect((await fleet.workflow(task.id)).messages).toMatchObject([{ number: 1, type: 'hint' }]);
});

test('fleet.close', async () => {
  const client = await connectFleet();
  await client.close();
  await expect(client.handle('01M8343JPDZWZFWX0000000000').result()).rejects.toMatchObject({
    code: 'CLOSED',
  });
});

test('agent.ended', async () => {
  const bob = await joinFleet({ id: 'bob' });
  const ending = bob.ended.then(
    () => 'it has left',
    (error: unknown) => (error instanceof ConclaveError ? error.code : 'unknown'),
  );
  await fleet.remove('bob');
  // Here, time passes only while a call is awaited: `settled` makes one of any promise.
  expect(await settled(ending)).toBe('REMOVED');
});

test('agent.update', async () => {
  ada.update({ capabilities: ['disk', 'gpu'], slots: 8 });
  await expect.poll(async () => (await fleet.agent('ada')).slots).toBe(8);
});

test('agent.leave', async () => {
  const bob = await joinFleet({ id: 'bob' });
  await bob.leave();
  expect((await fleet.agent('bob')).state).toBe('left');
});
