/** Where inbound messages are checked: a typed value, or a problem that names every bad field. */
import { describe, expect, it } from 'vitest';
import Type from 'typebox';
import { encode } from '../../../src/wire/encoding/codec.ts';
import { digestOf } from '../../../src/wire/encoding/digest.ts';
import { validatorFor, type MessageValidator } from '../../../src/wire/validation/validator.ts';
import { BallotSchema, ProposalsSchema, ProposeSchema } from '../../../src/wire/messages/votes.ts';
import { HeartbeatSchema } from '../../../src/wire/messages/heartbeats.ts';
import { InboxReplySchema, ReportSchema } from '../../../src/wire/messages/work.ts';
import { JoinSchema, ProfileSchema } from '../../../src/wire/messages/members.ts';
import { SubmitManySchema, TaskSchema } from '../../../src/wire/messages/submit.ts';
import { profileOf } from '../support/harness.ts';

/** Field → message; `ok` when there is nothing to say. */
function problemsOf(validator: MessageValidator<unknown>, value: unknown): Record<string, string> | 'ok' {
  const checked = validator.check(value);
  if (checked.kind === 'ok') return 'ok';
  expect(checked.problem.code).toBe('INVALID');
  const { fields = [], message } = checked.problem;
  for (const { field } of fields) expect(message).toContain(field);
  return Object.fromEntries(fields.map((each) => [each.field, each.message]));
}

describe('a task', () => {
  const validator = validatorFor(TaskSchema);

  it('needs a type, and nothing else', () => {
    expect(problemsOf(validator, { type: 'scan' })).toBe('ok');
    expect(problemsOf(validator, {})).toEqual({ type: 'is required' });
  });

  it('with every field is accepted', () => {
    const task = {
      type: 'scan',
      payload: { any: ['thing'] },
      priority: 10,
      requiredCapabilities: ['a'],
      target: '192.168.1.100',
      maxRetries: 0,
      runTimeoutMs: 1,
      delayMs: 1,
      idempotencyKey: 'k',
      approval: { type: 'ok', description: 'd', timeoutMs: 5, people: ['bob'], agents: true },
    };
    expect(problemsOf(validator, task)).toBe('ok');
  });

  it.each<[string, unknown]>([
    ['type', 'a b'],
    ['type', ''],
    ['type', 5],
    ['priority', 0],
    ['priority', 11],
    ['priority', 1.5],
    ['priority', '5'],
    ['requiredCapabilities', 'a'],
    ['target', 'x'.repeat(1_025)],
    ['maxRetries', -1],
    ['maxRetries', 1_001],
    ['runTimeoutMs', 0],
    ['delayMs', '5'],
    ['idempotencyKey', ''],
    ['idempotencyKey', 'x'.repeat(256)],
    ['approval', true],
  ])('with a bad %s (%j) gets an error for that field', (field, value) => {
    expect(Object.keys(problemsOf(validator, { type: 'scan', [field]: value }))).toEqual([field]);
  });

  it('gets errors for all bad fields at once, including nested ones', () => {
    const bad = {
      type: 'a b',
      priority: 11,
      colour: 'red',
      maxRetries: -1,
      runTimeoutMs: 0,
      delayMs: 1e12,
      idempotencyKey: '',
      requiredCapabilities: ['fine', 'not fine'],
      approval: { quorum: 1, colour: 'red', people: ['x,y'] },
    };
    expect(Object.keys(problemsOf(validator, bad)).sort()).toEqual([
      'approval.colour',
      'approval.people.0',
      'approval.quorum',
      'colour',
      'delayMs',
      'idempotencyKey',
      'maxRetries',
      'priority',
      'requiredCapabilities.1',
      'runTimeoutMs',
      'type',
    ]);
  });

  it('gets a bounded list of errors', () => {
    const bad = Object.fromEntries(Array.from({ length: 500 }, (_, i) => [`field${i}`, 1]));
    expect(Object.keys(problemsOf(validator, { type: 'scan', ...bad }))).toHaveLength(20);
  });

  it.each([null, 5, 'scan', [], [{ type: 'scan' }]])('must be an object, not %j', (value) => {
    expect(problemsOf(validator, value)).toEqual({ message: 'must be object' });
  });
});

describe('a batch', () => {
  const validator = validatorFor(SubmitManySchema);
  it('names the task of each bad field', () => {
    const bad = { tasks: [{ type: 'fine' }, { typ: 'scan' }, { type: 'scan', priority: 0 }] };
    expect(problemsOf(validator, bad)).toEqual({
      'tasks.1.type': 'is required',
      'tasks.1.typ': 'is unknown; did you mean type?',
      'tasks.2.priority': 'must be >= 1',
    });
  });

  it('must hold at least one task', () => {
    expect(problemsOf(validator, { tasks: [] })).toHaveProperty('tasks');
  });
});

it('an enum error lists all allowed values', () => {
  expect(problemsOf(validatorFor(BallotSchema), { proposal: 'p', decision: 'yes' })).toEqual({
    decision: 'must be one of approve, reject, abstain',
  });
  expect(problemsOf(validatorFor(ProposeSchema), { type: 'x', weighting: 'age', quorum: 0 })).toEqual({
    quorum: 'must be > 0',
    weighting: 'must be one of equal, health, priority',
  });
  expect(problemsOf(validatorFor(ProposalsSchema), { status: 'done' })).toEqual({
    status: 'must be one of open, approved, rejected, expired, withdrawn',
  });
});

describe('a profile', () => {
  const validator = validatorFor(ProfileSchema);
  it('from the test harness is valid', () => {
    expect(problemsOf(validator, profileOf())).toBe('ok');
    expect(
      problemsOf(validator, profileOf({ priority: -5.5, handles: ['*', 'scan'], labels: { zone: 'a b' } })),
    ).toBe('ok');
  });

  it.each<[string, object]>([
    ['slots', { slots: 0 }],
    ['slots', { slots: 1.5 }],
    ['priority', { priority: NaN }],
    ['priority', { priority: Infinity }],
    ['electable', { electable: 'yes' }],
    ['capabilities.0', { capabilities: ['a b'] }],
    ['handles.0', { handles: ['a b'] }],
    ['labels.zone', { labels: { zone: 5 } }],
    ['labels.a b', { labels: { 'a b': 'x' } }],
  ])('with bad %s gets an error for that field', (field, given) => {
    expect(problemsOf(validator, { ...profileOf(), ...given })).toHaveProperty([field]);
  });
});

describe('internal messages', () => {
  const beat = {
    incarnation: 'i',
    health: 1,
    load: 0,
    isLoadSet: false,
    intervalMs: 1_000,
    lagMs: 0,
    state: 'active.idle',
    electable: true,
    priority: 0,
    isStandby: true,
    number: 1,
    ledgerAt: null,
    term: 0,
    running: [{ id: 't', attempt: 1 }],
    reportsPending: 0,
  };

  it('a heartbeat may have unknown fields from a newer version', () => {
    const validator = validatorFor(HeartbeatSchema);
    expect(problemsOf(validator, beat)).toBe('ok');
    expect(problemsOf(validator, { ...beat, mood: 'fine' })).toBe('ok');
    expect(problemsOf(validator, { ...beat, health: 1.01 })).toHaveProperty('health');
    expect(problemsOf(validator, { ...beat, load: NaN })).toHaveProperty('load');
  });

  it('a heartbeat needs four fields', () => {
    const validator = validatorFor(HeartbeatSchema);
    const least = { incarnation: 'i', intervalMs: 1_000, running: [], reportsPending: 0 };
    expect(problemsOf(validator, least)).toBe('ok');
    for (const name of Object.keys(least))
      expect(problemsOf(validator, { ...least, [name]: undefined })).toEqual({ [name]: expect.any(String) });
  });

  it('a probe reply may have unknown fields', () => {
    const reply = { incarnation: 'i', isLeading: false, term: 0, sequence: 0 };
    expect(problemsOf(validatorFor(InboxReplySchema), { ...reply, mood: 'fine' })).toBe('ok');
  });

  it('join, drain and leave are three distinct messages', () => {
    const validator = validatorFor(JoinSchema);
    expect(problemsOf(validator, { kind: 'join', incarnation: 'i', profile: profileOf() })).toBe('ok');
    expect(problemsOf(validator, { kind: 'leave', incarnation: 'i' })).toBe('ok');
    const { slots: _, ...noSlots } = profileOf();
    expect(problemsOf(validator, { kind: 'join', incarnation: 'i', profile: noSlots })).toEqual({
      'profile.slots': 'is required',
    });
    expect(problemsOf(validator, { kind: 'drain', incarnation: 'i', profile: profileOf() })).toEqual({
      profile: 'is unknown',
    });
    expect(problemsOf(validator, { kind: 'join', incarnation: 'i' })).toEqual({ profile: 'is required' });
    for (const odd of [{ kind: 'jump', incarnation: 'i' }, { incarnation: 'i' }, { kind: 5 }])
      expect(problemsOf(validator, odd)).toEqual({ kind: 'must be one of join, drain, leave' });
  });

  it('a report names its attempt', () => {
    const validator = validatorFor(ReportSchema);
    const report = (given: object) => ({ incarnation: 'i', reports: [{ id: 't', attempt: 1, ...given }] });
    expect(problemsOf(validator, report({ kind: 'started' }))).toBe('ok');
    expect(problemsOf(validator, report({ kind: 'completed', result: null }))).toBe('ok');
    expect(problemsOf(validator, report({ kind: 'failed', error: { message: 'x' }, isFinal: true }))).toBe(
      'ok',
    );
    expect(problemsOf(validator, report({ kind: 'failed', isFinal: true }))).toEqual({
      'reports.0.error': 'is required',
    });
    expect(problemsOf(validator, report({ kind: 'done', x: 1 }))).toEqual({
      'reports.0.kind':
        'must be one of started, completed, failed, diverged, returned, late, wrote, saved, suspended',
    });
    expect(problemsOf(validator, report({ kind: 'started', attempt: 0 }))).toHaveProperty([
      'reports.0.attempt',
    ]);
  });
});

describe('a message', () => {
  const validator = validatorFor(Type.Object({ a: Type.Integer() }));

  it.each(['json', 'msgpack'] as const)('is admitted as %s', (format) => {
    expect(validator.admit(encode({ a: 1 }, format), {})).toEqual({ kind: 'ok', value: { a: 1 } });
  });

  it('that cannot be decoded gives a problem, not an exception', () => {
    expect(validator.admit(new TextEncoder().encode('{a:1}'), {})).toEqual({
      kind: 'bad',
      problem: { code: 'INVALID', message: 'the message is not JSON' },
    });
  });

  it('that is empty is reported as missing its fields', () => {
    expect(validator.admit(new Uint8Array(), {})).toMatchObject({
      problem: { fields: [{ field: 'a', message: 'is required' }] },
    });
  });
});

it('a digest distinguishes bodies, and is the same for text and its bytes', () => {
  expect(digestOf('a')).toBe(digestOf(new TextEncoder().encode('a')));
  expect(digestOf('a')).not.toBe(digestOf('b'));
  expect(digestOf('a')).toMatch(/^[A-Za-z0-9_-]{22}$/);
});

describe('a long list', () => {
  const many = (length, item) => Array.from({ length }, () => item);
  const submit = validatorFor(Type.Union([TaskSchema, SubmitManySchema]));

  it('is refused for its length, before any item is judged', () => {
    const tasks = [{ type: 'scan' }, { type: 'scan', tags: many(100_000, '!') }];
    expect(problemsOf(validatorFor(SubmitManySchema), { tasks })).toEqual({
      'tasks.1.tags': expect.stringMatching(/more than \d+ items/),
    });
    expect(problemsOf(submit, { tasks })).toHaveProperty(['tasks.1.tags']);
  });

  it('without a limit has its first invalid items named, and no others read', () => {
    const tasks = many(5_000, { type: 'scan' }).fill({ type: 5 }, 3_000);
    Object.defineProperty(tasks, 4_000, { get: () => expect.unreachable() });
    const problems = problemsOf(validatorFor(SubmitManySchema), { tasks });
    expect(Object.keys(problems)).toEqual(many(20, 0).map((_, i) => `tasks.${3_000 + i}.type`));
  });

  it('that is valid hides no other problem', () => {
    const problems = problemsOf(validatorFor(SubmitManySchema), {
      tasks: many(5_000, { type: 'a' }),
      toEach: 1,
    });
    expect(Object.keys(problems)).toEqual(['toEach']);
  });

  it('of unknown fields has its first ones named, and no others read', () => {
    const task = { ...Object.fromEntries(many(5_000, 0).map((_, i) => [`x${i}`, 0])), type: 'scan' };
    Object.defineProperty(task, 'x4000', { get: () => expect.unreachable() });
    expect(Object.keys(problemsOf(validatorFor(TaskSchema), task))).toEqual(
      many(20, 0).map((_, i) => `x${i}`),
    );
  });
});
