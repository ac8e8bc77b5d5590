import { expect, test } from 'vitest';
import { createMachine } from 'xstate';
import { defineActor, defineTask, defineWorkflow, DoNotRetry } from '../../src/index.ts';
import { defineMachine } from '../../src/machines/index.ts';
import { DAY, stage } from '../simulation/support/workflow-stage.ts';

test('the view of a task says what it is, also for a machine without states', async () => {
  const { fleet, worker, pass } = await stage({});
  const counter = defineActor('counter', { state: () => ({}), methods: { touch() {} } });
  await worker('host', [
    counter.handle(),
    defineWorkflow('order').handle((_, { receive }) => receive('go')),
    defineMachine('door', createMachine({ initial: 'shut', states: { shut: {} } })).handle(),
    defineMachine('flat', createMachine({ on: { touch: {} } })).handle(),
  ]);
  await fleet.submitMany(['order', 'door', 'flat'].map((type) => ({ type })));
  await fleet.actor(counter, 'one').call('touch');
  await pass(DAY);

  const { tasks } = await fleet.tasks();
  expect(Object.fromEntries(tasks.map(({ type, waiting }) => [type, waiting.kind]))).toEqual({
    counter: 'actor',
    order: 'workflow',
    door: 'machine',
    flat: 'machine',
  });
});

test('a task has its announced kind before it has stored a state, whatever is in its mailbox', async () => {
  const { fleet, worker, pass } = await stage({});
  const broken = () => {
    throw new DoNotRetry('broken');
  };
  const counter = defineActor('counter', { state: broken, methods: { touch() {} } });
  const types = ['counter', 'door', 'job', 'bare'];
  for (const type of types) await fleet.send((await fleet.submit({ type })).id, { type: 'touch' });
  await worker('host', [
    counter.handle(),
    defineMachine('door', createMachine({ context: broken })).handle(),
    defineTask('job').handle(broken),
  ]);
  await worker('other', { bare: broken });
  await pass(DAY);

  const { tasks } = await fleet.tasks();
  expect(tasks.map(({ type, status, waiting }) => [type, status, waiting.kind]).sort()).toEqual([
    ['bare', 'failed', 'workflow'],
    ['counter', 'failed', 'actor'],
    ['door', 'failed', 'machine'],
    ['job', 'failed', 'plain'],
  ]);
});
