/** An instance's history and stored output over a real broker: over HTTP and from the command. */
import { expect, test } from 'vitest';
import { createMachine, emit } from 'xstate';
import { defineMachine } from '../../src/machines/index.ts';
import { answerOf, conclave } from '../support/command.ts';
import { allEvents } from './server-sent-events.ts';
import { problemLike, root, withSites } from './site.ts';

const site = withSites();
const door = defineMachine(
  'door',
  createMachine({
    initial: 'shut',
    states: { shut: { on: { open: { target: 'ajar', actions: emit({ type: 'creak' }) } } }, ajar: {} },
  }),
  { index: { isAjar: ({ value }) => value === 'ajar' } },
);

/** The agent that ran the instance has left. */
async function start() {
  const here = await site({
    agents: [{ id: 'lead' }, { id: 'ada', electable: false, tasks: [door.handle()] }],
  });
  const instance = here.agents[0]!.fleet.named(door, 'front');
  const { id } = await instance.request({ type: 'knock' }, { orStart: { floor: 1 } });
  const { body } = await here.call(`${root}/tasks/${id}?consistent=true`);
  const { sequence } = body['as_of'] as { sequence: number };
  await instance.request({ type: 'open', keyCode: 7 });
  await here.agents[1]!.leave();
  return { here, id, sequence, address: ['--servers', here.servers, '--fleet', here.fleet] };
}

test('HTTP has the history by pages, now and in the past, and the stored output', async () => {
  const { here, id, sequence } = await start();
  const path = `${root}/tasks/${id}/history`;
  expect((await here.call(`${path}?limit=2&consistent=true`)).body).toMatchObject({
    task_id: id,
    total: 3,
    visited: ['shut', 'ajar'],
    entries: [
      { number: 3, type: 'open', data: { keyCode: 7 }, from: ['shut'], to: ['ajar'], is_ignored: false },
      { number: 2, type: 'knock', is_ignored: true },
    ],
    next_cursor: '2',
  });
  expect((await here.call(`${path}?cursor=2`)).body).toMatchObject({
    entries: [{ kind: 'start', data: { floor: 1 } }],
    next_cursor: null,
  });
  expect((await here.call(`${path}?transitions=true`)).body).toMatchObject({
    entries: [{ number: 3, changed: { isAjar: true } }, { number: 1 }],
  });
  expect((await here.call(`${path}?at=${sequence}`)).body).toMatchObject({ total: 2, visited: ['shut'] });
  expect(await here.call(`${path}?cursor=x`)).toMatchObject(problemLike(400, 'INVALID'));
  expect(await here.call(`${root}/tasks/nobody/history`)).toMatchObject(problemLike(404, 'NOT_FOUND'));
  const output = await allEvents(await fetch(`${here.http.url}${root}/tasks/${id}/output?follow=false`));
  expect(output).toMatchObject([{ data: { value: { type: 'creak' } } }, { data: { kind: 'end' } }]);
});

test('the command lists the history, and refuses the options of the fleet', async () => {
  const { id, address } = await start();
  const { stdout } = await conclave([
    'history',
    '--type',
    'door',
    '--name',
    'front',
    '--limit',
    '2',
    ...address,
  ]);
  expect(stdout).toMatch(/knock +ignored in shut .*\n.*open +shut → ajar .*keyCode/);
  expect(stdout).toContain('2 of 3 events; use --before 2 for earlier ones');
  expect(await answerOf(['history', '--task', id, '--before', '2', ...address])).toMatchObject({
    entries: [{ number: 1, kind: 'start' }],
  });
  const transitions = await conclave(['history', '--task', id, '--transitions', ...address]);
  expect(transitions.stdout).toMatch(/start +shut \(isAjar=false\).*\n.*open +shut → ajar \(isAjar=true\)/);
  expect(await conclave(['history', '--task', id, '--downtime', ...address])).toMatchObject({
    exitCode: 2,
    stderr: expect.stringContaining("does not apply to an instance's events"),
  });
});
