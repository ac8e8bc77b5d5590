/** The fleet on one page, of real agents on a real nats-server. */
import { expect, test, vi } from 'vitest';
import { root, withSites } from './site.ts';
import { PATIENCE_MS } from '../support/until.ts';

const open = withSites();

test('shows who leads, who works, what waits and why', async () => {
  const { call } = await open({
    agents: [
      { id: 'ada', priority: 2, tasks: { scan: () => new Promise<never>(() => undefined) } },
      { id: 'bob', tasks: { wash: () => 'clean' } },
    ],
  });
  for (const task_type of ['scan', 'scan', 'wash', 'cook'])
    await call(`${root}/tasks`, { json: { task_type } });
  await vi.waitFor(async () => {
    const { body } = await call(`${root}/overview`);
    expect(body).toMatchObject({
      is_past: false,
      leader: { id: 'ada', is_there: true, next: 'bob' },
      reasons: [{ tone: 'bad', glyph: 'none', view: 'tasks', text: expect.stringContaining('cook') }],
      work: [
        {
          type: 'scan',
          pending: 1,
          running: 1,
          state: 'waits',
          why: 'its only agent is full',
          per_minute: 1,
        },
        { type: 'wash', pending: 0, running: 0, state: 'flows', why: 'none waiting', per_minute: 1 },
        { type: 'cook', pending: 1, state: 'stuck', why: 'no agent can run it' },
      ],
      members: [
        { id: 'ada', note: 'leader', running: 1 },
        { id: 'bob', note: 'alive', running: 0 },
      ],
      flows: [
        { type: 'scan', to: 'ada', per_minute: 1 },
        { type: 'wash', to: 'bob', per_minute: 1 },
      ],
    });
  }, PATIENCE_MS);
});

test('shows how long there has been no leader, and what runs and waits', async () => {
  const { call, agents } = await open({
    agents: [
      // It must have the time to hand over.
      { id: 'ada', tasks: {}, settings: { leaveGraceMs: PATIENCE_MS } },
      { id: 'bob', electable: false, tasks: { scan: () => new Promise<never>(() => undefined) } },
    ],
  });
  for (let count = 0; count < 2; count += 1) await call(`${root}/tasks`, { json: { task_type: 'scan' } });
  await agents[0]?.leave();
  await vi.waitFor(async () => {
    const { body } = await call(`${root}/overview`);
    expect(body).toMatchObject({
      leader: { id: 'ada', is_there: false, next: null },
      reasons: [
        { tone: 'bad', text: 'no agent is leading', view: 'elections' },
        { glyph: 'runs', text: 'running tasks continue' },
        { glyph: 'waits', text: 'no new tasks are assigned', detail: '1 task waiting' },
      ],
      election: { text: 'Election in progress', steps: [{ text: 'ada handed over' }] },
      work: [{ type: 'scan', pending: 1, running: 1, state: 'held', why: 'waiting for a leader' }],
      news: expect.arrayContaining([expect.objectContaining({ text: 'ada left' })]),
    });
  }, PATIENCE_MS);
});
