/** The logic of the console's task view: filters, confirmations, the time axis and forms. */
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import type { Task, Term } from '../../../src/console/api/shapes.ts';
import { piecesOf } from '../../../src/console/parts/json-text.ts';
import { commandOf, impactOf, questionOf } from '../../../src/console/views/tasks/bulk.ts';
import { draftLike, emptyDraft, requestOf } from '../../../src/console/views/tasks/draft.ts';
import { dryRun } from '../../../src/console/views/tasks/dry-run.ts';
import {
  filterTextOf,
  unindexedOf,
  whereOf,
  withType,
} from '../../../src/console/views/tasks/field-filters.ts';
import { conditionsOf, matchesWhere } from '../../../src/domain/tasks/where.ts';
import { canChange, chipsOf, queryOf, selectionOf } from '../../../src/console/views/tasks/filter.ts';
import { chanceOf, markOf, isStuck, reasonOf } from '../../../src/console/views/tasks/standing.ts';
import { timelineOf } from '../../../src/console/views/tasks/timeline.ts';
import { statusLineOf } from '../../../src/console/views/tasks/status-line.ts';

const attempt = {
  attempt: 1,
  agent: 'ada',
  fencing_token: 1,
  assigned_at: 1_000,
  started_at: 1_000,
  ended_at: null,
  end: null,
  error: null,
} satisfies Task['attempts'][number];

function taskOf(more: Partial<Task>): Task {
  return {
    task_id: 't',
    status: 'pending',
    agent: null,
    attempt: 0,
    task_type: 'scan',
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
    attempts: [],
    ...more,
  };
}

describe('the filter of an indexed field', () => {
  const values = [1, 2, 5, '2', 'north', 'a b', ' a', '<b>', '', '[1]', '"', true, 'true', null];
  const foundBy = (text: string) => {
    const conditions = conditionsOf(whereOf({ 'where.x': text }), 0);
    return values.filter((x) =>
      matchesWhere({ version: 1, values: { x } }, { conditions, fields: ['x'], version: 1 }),
    );
  };

  it.each([
    ['north', ['north']],
    ['2', [2, '2']],
    ['"2"', ['2']],
    ['null', [null]],
    ['["north",5]', [5, 'north']],
    ['<2', [1]],
    ['>= 2 <5', [2]],
    ['>1 >2', []],
  ])('reads %s', (text, found) => {
    expect(foundBy(text)).toEqual(found);
  });

  it.each(values)('finds %j by the text that it suggests', (value) => {
    expect(foundBy(filterTextOf(value))).toContain(value);
  });

  it('is the same in a list, a bulk change and its command', () => {
    const filter = { type: 'charger', 'where.model': 'X', 'where.firmware': '<2', 'where.site': '' };
    const where = { model: { in: ['X'] }, firmware: { lt: 2 } };
    expect(JSON.parse(queryOf(filter).where)).toEqual(where);
    expect(selectionOf(filter)).toEqual({ task_type: 'charger', where });
    expect(commandOf('cancel', { ...selectionOf(filter), skip_unindexed: true }, 7)).toBe(
      `conclave cancel --type charger --where 'model=["X"]' --where 'firmware<2' --skip-unindexed --before 7`,
    );
  });

  it('ends with its type, and in the list of the unindexed tasks', () => {
    const filter = { type: 'charger', state: 'idle', 'where.model': 'X' };
    expect(unindexedOf(filter)).toEqual({ type: 'charger', state: 'idle', unindexed: 'true' });
    expect(withType(unindexedOf(filter), 'meter')).toEqual({ type: 'meter', state: 'idle' });
  });
});

describe('the filter in the URL', () => {
  it('lists open tasks by default', () => {
    expect(queryOf({})).toMatchObject({ status: 'open', order: 'oldest' });
    expect(queryOf({ status: 'failed' })).toMatchObject({ order: 'newest' });
    expect(queryOf({ status: 'all', type: 'scan' })).toMatchObject({ status: null, type: 'scan' });
  });

  it('gives a bulk request a selection that is never empty', () => {
    expect(selectionOf({})).toEqual({ all: true });
    expect(selectionOf({ status: 'all', order: 'oldest' })).toEqual({ all: true });
    expect(selectionOf({ status: 'failed', type: 'scan', text: '' })).toEqual({
      status: 'failed',
      task_type: 'scan',
    });
  });

  it('knows which actions apply to the listed tasks', () => {
    expect(canChange('cancel', 'open')).toBe(true);
    expect(canChange('cancel', 'completed')).toBe(false);
    expect(canChange('retry', 'failed')).toBe(true);
    expect(canChange('retry', 'open')).toBe(false);
    expect(canChange('delete', 'cancelled')).toBe(true);
    // The selection of an open list names no status, so it would reach the ended tasks.
    expect(canChange('delete', 'open')).toBe(false);
  });

  it('gives accurate counts, of all tasks or only of the listed ones', () => {
    const byStatus = { pending: 2, running: 1, completed: 9 };
    const countsOf = (filter: Record<string, string>, total: number | null) =>
      Object.fromEntries(chipsOf(filter, { byStatus, total }).map(({ value, number }) => [value, number]));
    expect(countsOf({}, 3)).toMatchObject({ '': 3, pending: 2, completed: 9, all: 12 });
    expect(countsOf({ text: 'x' }, 1)).toMatchObject({ '': 1, pending: null, all: null });
  });
});

describe('the confirmation of a bulk change', () => {
  it('says how many wait, how many run, and what is lost', () => {
    const chosen = [taskOf({}), taskOf({ status: 'running', attempts: [attempt] })];
    const impact = { total: 2, ...impactOf(chosen, 61_000) };
    const { title, points, squares, detail } = questionOf('cancel', { impact, selected: 3, command: null });
    expect(title).toBe('Cancel 2 tasks?');
    expect(squares).toEqual({ total: 2, bad: 1 });
    expect(detail).toBe('1 of the selected tasks cannot be cancelled.');
    expect(points.map(({ text, more }) => `${text} ${more}`)).toEqual([
      '1 waiting task will be cancelled immediately',
      '1 running task will be aborted: 1 min of work will be lost',
      'This cannot be undone: cancelled tasks stay in the list',
    ]);
  });

  it('shows the equivalent command, quoted for a shell', () => {
    expect(commandOf('cancel', { task_type: 'scan', text: "ada's host" }, 7)).toBe(
      `conclave cancel --type scan --text 'ada'\\''s host' --before 7`,
    );
    expect(commandOf('retry', { all: true }, 7)).toBe('conclave retry --all --before 7');
    expect(commandOf('cancel', { ids: ['a'] }, 7)).toBe('conclave cancel a');
    expect(commandOf('cancel', { ids: ['a', 'b'] }, 7)).toBeNull();
  });
});

describe("a task's status", () => {
  it.each([
    [
      { status: 'pending', wait: { code: 'no_agent', cause: 'no agent has `a; b`' } },
      'pending: no agent has `a; b`',
    ],
    [{ status: 'pending', wait: { code: 'hook', cause: 'waits for its hook' } }, 'waits for its hook'],
    [{ status: 'running', run: { agent: 'ada', since: -12_000, progress: null } }, 'running on ada for 12 s'],
    [{ status: 'scheduled', wait: { code: 'delay' }, until: 2_520_000 }, 'scheduled: starts in 42 min'],
    [
      {
        status: 'awaiting_approval',
        proposal: { people: null, approve: 3, reject: 1, abstain: 0, not_voted: 2, awaited: ['a', 'b'] },
      },
      'awaiting approval: 3 for, 1 against, 2 not voted (a, b)',
    ],
  ])('is told from the fields of its explanation: %j', (fields, line) => {
    expect(statusLineOf({ run: null, proposal: null, until: null, ...fields }, 0)).toBe(line);
  });

  it('blames a missing agent only on the tasks that lack one', () => {
    const work = [{ type: 'scan', state: 'stuck', why: 'no agent can run 1 of them', stuck_with: [['gpu']] }];
    const overview = { work, status: { pauses: [] } };
    const limits = [{ name: 'type:scan', groups: null, is_full: true, room_at: null, waiting: 1 }];
    const [held, stuck] = [[], ['gpu']].map((required) =>
      taskOf({ task_type: 'scan', status: 'pending', required_capabilities: required }),
    );
    expect([held, stuck].map((task) => isStuck(task, overview))).toEqual([false, true]);
    expect([held, stuck].map((task) => reasonOf(task, { overview, limits, now: 0 }))).toEqual([
      'type:scan is at its limit; room when a task ends',
      'no agent can run it',
    ]);
  });

  it.each([
    [{ status: 'pending' }, 'site-c: waiting for this agent'],
    [{ status: 'failed', error: { message: 'boom' } }, 'site-c: boom'],
    [{ status: 'cancelled', agent: null }, 'site-c'],
    [{ status: 'completed', agent: 'site-c' }, 'site-c'],
  ])('names the agent that a task is for: %j', (fields, text) => {
    const task = taskOf({ ...fields, for_agent: 'site-c', required_capabilities: [] });
    const work = [{ type: task.task_type, state: 'stuck', why: 'site-b is away' }];
    expect(reasonOf(task, { overview: { work, status: { pauses: [] } }, now: 0 })).toBe(text);
  });

  it('includes the reason for a retry, and is red only when action is needed', () => {
    const error = { message: 'boom' };
    const task = taskOf({
      status: 'scheduled',
      attempts: [{ ...attempt, ended_at: 2_000, end: 'failed', error }],
    });
    expect(reasonOf(task, { overview: null, now: 0 })).toBe('retry scheduled: boom');
    expect(markOf({ status: 'pending' }, true)).toEqual({ glyph: 'none', tone: 'bad' });
    expect(markOf({ status: 'pending' }, false).tone).toBe('dim');
  });

  it('suggests a fix when one thing is missing', () => {
    const lacks = { kind: 'capability', remedy: 'give it `x`' };
    expect(chanceOf([lacks])).toEqual({
      handler: true,
      capability: false,
      slot: true,
      alive: true,
      remedy: 'give it `x`',
    });
    expect(chanceOf([lacks, { kind: 'dead', remedy: 'start it again' }])).toMatchObject({
      slot: null,
      alive: false,
      remedy: '',
    });
  });
});

describe('attempts on a time axis', () => {
  const lost = { ...attempt, ended_at: 61_000, end: 'lost' };
  const term: Term = {
    term: 2,
    leader: 'eve',
    sequence: 9,
    started_at: 61_000,
    ended_at: null,
    cause: 'leader.gone',
    vacancy_ms: 0,
  };

  it('span from the first assignment to now, including the wait after the last attempt', () => {
    const task = taskOf({ attempts: [lost] });
    const { bars, wait, ticks } = timelineOf(task, { now: 121_000, width: 492, terms: [] });
    expect(bars).toMatchObject([{ x: 92, width: 200, isLost: true, text: 'attempt 1 lost after 1 min' }]);
    expect(wait).toMatchObject({ from: 298, to: 492 });
    expect(ticks.length).toBeGreaterThan(1);
    expect(ticks.length).toBeLessThan(6);
  });

  it('show only the leaders elected meanwhile', () => {
    const task = taskOf({ attempts: [lost], ended_at: 121_000 });
    const terms = [term, { ...term, started_at: 500 }, { ...term, started_at: 121_001 }];
    const { leaders, wait } = timelineOf(task, { now: 999_000, width: 492, terms });
    expect(leaders).toEqual([{ x: 292, text: 'eve leads', isLeft: false }]);
    expect(wait).toBeNull();
  });

  it('can be drawn with zero duration', () => {
    const task = taskOf({ attempts: [{ ...attempt, ended_at: 1_000, end: 'completed' }], ended_at: 1_000 });
    const { bars, ticks } = timelineOf(task, { now: 5_000, width: 492, terms: [] });
    expect(bars[0]?.width).toBe(2);
    for (const { x } of ticks) expect(Number.isFinite(x)).toBe(true);
  });
});

describe('the form of a task', () => {
  it('can be prefilled from another task and makes the same request', () => {
    const draft = draftLike(
      taskOf({ target: 'db-07', payload: { depth: 2 }, required_capabilities: ['x', 'y'] }),
    );
    expect(requestOf(draft)).toEqual({
      body: {
        task_type: 'scan',
        target: 'db-07',
        payload: { depth: 2 },
        priority: 5,
        max_retries: 3,
        required_capabilities: ['x', 'y'],
      },
      problems: {},
    });
  });

  it('sends no option that the user has not filled in', () => {
    expect(requestOf({ ...emptyDraft, type: 'scan' }).body).toEqual({ task_type: 'scan' });
  });

  it('shows an error beside a field with invalid JSON or an invalid number', () => {
    const { problems } = requestOf({ ...emptyDraft, payload: '{"a":', options: { priority: 'high' } });
    expect(Object.keys(problems)).toEqual(['payload', 'priority']);
  });
});

describe('the dry run of a bulk change', () => {
  it.each([
    { how: 'cancel', actors: 2, others: 0, force: true, count: 2 },
    { how: 'cancel', actors: 2, others: 1, force: undefined, count: 1 },
    { how: 'cancel', actors: 0, others: 1, force: undefined, count: 1 },
    // A deletion skips no cleanup.
    { how: 'delete', actors: 2, others: 1, force: true, count: 3 },
  ] as const)('$how of $actors actors and $others others has force: $force', async (row) => {
    const { how, actors, others, force, count } = row;
    onTestFinished(() => void vi.unstubAllGlobals());
    vi.stubGlobal('document', { baseURI: 'http://127.0.0.1/' });
    vi.stubGlobal('fetch', (_: string, { body }: { body: string }) => {
      const found = (JSON.parse(body) as { force?: true }).force
        ? { count: actors + others }
        : { count: others, skipped_actors: actors || undefined };
      return Promise.resolve(Response.json(found));
    });
    expect(await dryRun(how, { tag: 'old' })).toEqual({
      parts: [{ tag: 'old', force }],
      found: expect.objectContaining({ count }) as unknown,
      tasks: null,
    });
  });
});

describe('formatted JSON', () => {
  const textOf = (value: unknown): string =>
    piecesOf(value, { limit: 1_000, width: 46 })
      .pieces.map(({ text }) => text)
      .join('');

  it('fits on one line when short, and keeps its value', () => {
    expect(textOf({ a: 1, b: ['x', null] })).toBe('{ "a": 1, "b": ["x", null] }');
    const long = { list: Array.from({ length: 30 }, (_, index) => index), empty: {}, text: 'a "b"\n' };
    expect(textOf(long)).toContain('\n');
    expect(JSON.parse(textOf(long))).toEqual(long);
  });

  it('is truncated when too long', () => {
    const long = Array.from({ length: 9_999 }, () => 'x');
    expect(piecesOf(long, { limit: 100, width: 46 }).isCut).toBe(true);
    const file = piecesOf('x'.repeat(1_000_000), { limit: 100, width: 46 });
    expect([file.isCut, file.pieces[0]?.text.length]).toEqual([true, 100]);
  });
});

it('a bulk retry says which tasks it leaves out for their failure hooks', () => {
  const impact = { total: 3, running: 0, lostMs: null };
  const { detail } = questionOf('retry', {
    impact,
    selected: 5,
    command: null,
    found: { skipped_after_hook: 2 },
  });
  expect(detail).toMatch(/^2 tasks are left out, because a failure hook .* choose “Retry”\.$/);
});
