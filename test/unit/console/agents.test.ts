/** How the console describes agents: their state, what a selection shares, and what ran in their slots. */
import { expect, it } from 'vitest';
import type { Agent, Task } from '../../../src/console/api/shapes.ts';
import { isLost, lanesOf, lostRuns, runsOf, sumOf } from '../../../src/console/views/agents/slots.ts';
import { consequencesOf } from '../../../src/console/views/agents/consequences.ts';
import { restartsText } from '../../../src/console/views/tasks/standing.ts';
import { noteOf, sharedBy } from '../../../src/console/views/agents/wording.ts';

const agent: Agent = {
  agent_id: 'edge_1',
  state: 'alive',
  suspicion: null,
  incarnation: 'i',
  capabilities: [],
  handles: ['scan'],
  priority: 1,
  slots: 2,
  electable: true,
  labels: { zone: 'lon' },
  running: 1,
  completed: 0,
  joined_at: 0,
  is_leader: false,
  is_standby: false,
  activity: null,
  health: 1,
  load: 0.5,
  score: 1,
  lag_ms: 0,
  heard_ms_ago: 0,
};

it("an agent's description reflects what an operator would do about it", () => {
  const notes = [
    noteOf(agent, 0),
    noteOf({ ...agent, running: 2, is_leader: true }, 0),
    noteOf({ ...agent, state: 'draining' }, 0),
    noteOf({ ...agent, state: 'suspect', suspicion: 'beats' }, 3_400),
    noteOf({ ...agent, state: 'suspect', suspicion: 'inbox' }, 10),
  ];
  expect(notes).toEqual([
    'alive',
    'leader, full',
    'draining, 1 to finish',
    'no heartbeat for 3.4 s',
    'not responding',
  ]);
});

it('selected agents are summarised by what they share', () => {
  const suspect = { ...agent, state: 'suspect' } as const;
  expect(sharedBy([suspect, suspect])).toBe('both suspect, both in zone lon');
  expect(sharedBy([suspect, agent, agent])).toBe('all in zone lon');
  expect(sharedBy([suspect, { ...agent, labels: { zone: 'ber' } }])).toBe('');
  expect(sharedBy([suspect])).toBe('');
});

it('the removal dialog explains what happens to tasks, leadership and processes', () => {
  const wordsOf = (...of: Parameters<typeof consequencesOf>) => consequencesOf(...of).map(({ text }) => text);
  expect(wordsOf('remove', { agents: [{ ...agent, is_leader: true }], number: 1 })).toEqual([
    'Running tasks restart on other agents:',
    'edge_1 is the leader, so an election follows',
    'Its process stops and cannot rejoin',
  ]);
  const dead = { ...agent, state: 'dead', running: 0 } as const;
  expect(wordsOf('remove', { agents: [dead, dead], number: 2 })).toEqual([
    'They are removed from the list of agents',
  ]);
  expect(wordsOf('drain', { agents: [agent, agent], number: 2 })).toEqual([
    'Running tasks are allowed to finish:',
    'They accept no new tasks',
  ]);
});

it('the question before a drain names the daemons that stop, and counts those that stay down', () => {
  const lines = (forecast) =>
    consequencesOf('drain', { agents: [{ ...agent, running: 3 }], number: 1 }, forecast).map(
      ({ text, more = '' }) => `${text} ${more}`,
    );
  const daemons = [
    { task_type: 'watch', name: 'gate' },
    { task_type: 'watch', name: null },
  ];
  expect(lines({ total: 2, without_slot: 1, paused: 1, daemons }).slice(0, 4)).toEqual([
    '2 daemons stop at once: gate, watch',
    expect.stringMatching(/^1 of them will find no slot/),
    expect.stringMatching(/^1 of them will not start again/),
    'Other tasks are allowed to finish: 1 task',
  ]);
  expect(lines({ total: 2, without_slot: 0, paused: 0, daemons })[1]).toContain('a free slot for each');
  expect(lines(null)[0]).toContain('Any daemons stop');
});

it("a daemon's restarts are its failures and losses of the last hour", () => {
  const now = 10_000_000;
  const ended = (end, ago) => ['a', 0, now - ago, end];
  const daemon = {
    ...task('d', [
      ended('failed', 3_700_000),
      ended('lost', 9),
      ended('returned', 8),
      ended('failed', 7),
      ['a', now, null, null],
    ]),
    daemon: true,
  };
  expect(restartsText(daemon, now)).toBe('2 restarts in the last hour');
  expect(restartsText({ ...daemon, attempts: daemon.attempts.slice(1) }, now)).toBe(
    '2+ restarts in the last hour',
  );
  expect(restartsText(daemon, now + 3_600_000)).toBeNull();
  expect(restartsText({ ...daemon, daemon: undefined }, now)).toBeNull();
});

function task(
  id: string,
  attempts: readonly (readonly [string, number, number | null, string | null])[],
): Task {
  return {
    task_id: id,
    task_type: 'scan',
    status: 'running',
    agent: 'edge_1',
    attempt: attempts.length,
    priority: 5,
    target: null,
    payload: null,
    required_capabilities: [],
    max_retries: 3,
    run_timeout_ms: null,
    not_before: null,
    proposal: null,
    submitted_at: 0,
    ended_at: null,
    progress: null,
    attempts: attempts.map(([who, from, to, end], index) => ({
      attempt: index + 1,
      agent: who,
      fencing_token: 1,
      assigned_at: from,
      started_at: from,
      ended_at: to,
      end,
      error: null,
    })),
  };
}

it('overlapping attempts are drawn in different slots, and free slots are reused', () => {
  const tasks = [
    task('a', [['edge_1', 0, 10, 'completed']]),
    task('b', [
      ['edge_1', 5, 20, 'timedOut'],
      ['edge_2', 21, null, null],
    ]),
    task('c', [['edge_1', 10, null, null]]),
  ];
  const runs = runsOf('edge_1', tasks, 0);
  expect(lanesOf(runs).map((lane) => lane.map((run) => run.task.task_id).join(''))).toEqual(['ac', 'b']);
  expect(runs.filter(isLost).map((run) => run.task.task_id)).toEqual(['b']);
  expect(sumOf(runs)).toBe('1 completed, 1 timed out');
  expect(runsOf('edge_1', tasks, 15)).toHaveLength(2);
});

it('the lost tasks of an agent are those since it joined, each once, the latest first', () => {
  const task = (id, ...attempts) => ({
    task_id: id,
    attempts: attempts.map(([by, end, at]) => ({ agent: by, end, assigned_at: at, ended_at: at + 5 })),
  });
  const tasks = [
    task('before', ['edge_1', 'lost', 5]),
    task('moved', ['edge_1', 'lost', 20], ['other', 'completed', 30]),
    task('twice', ['edge_1', 'lost', 11], ['edge_1', 'lost', 21]),
    task('failed', ['other', 'lost', 12], ['edge_1', 'failed', 20]),
  ];
  const lost = lostRuns({ ...agent, joined_at: 10 }, tasks);
  expect(lost.map((run) => run.task.task_id)).toEqual(['twice', 'moved']);
});
