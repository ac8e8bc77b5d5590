/** Every subject and its sender. */
import { describe, expect, it } from 'vitest';
import { ConclaveError } from '../../../src/domain/base/errors.ts';
import { subjectsOf, type AgentOperation } from '../../../src/wire/subjects.ts';
import { apiSubjects } from '../../../src/wire/operations.ts';
import { agent } from '../support/harness.ts';

const subjects = subjectsOf('red');
const operations: readonly AgentOperation[] = ['heartbeat', 'election', 'join', 'report', 'ballot'];

it('the subjects match the table in the design', () => {
  expect({
    stream: subjects.stream,
    ledger: subjects.ledger,
    inbox: subjects.inbox(agent('a')),
    event: subjects.event('task.completed'),
    submit: subjects.api('submit'),
    heartbeat: subjects.agent('heartbeat', agent('a')),
    everyJoin: subjects.agent('join', '*'),
  }).toEqual({
    stream: 'CONCLAVE_red',
    ledger: '_conclave.red.ledger',
    inbox: '_conclave.red.inbox.a',
    event: 'conclave.red.event.task.completed',
    submit: 'conclave.red.api.submit',
    heartbeat: 'conclave.red.agent.heartbeat.a',
    everyJoin: 'conclave.red.agent.join.*',
  });
});

it('exactly the subjects that rely on “no responders” are under the private root', () => {
  const watchable = [
    ...apiSubjects.map((operation) => subjects.api(operation)),
    ...operations.map((operation) => subjects.agent(operation, '*')),
  ];
  for (const subject of [...watchable, subjects.event('x')]) expect(subject).toMatch(/^conclave\.red\./);
  for (const subject of [subjects.ledger, subjects.inbox(agent('a'))])
    expect(subject).toMatch(/^_conclave\.red\./);
});

it('operation names are unique subject tokens', () => {
  expect(new Set(apiSubjects).size).toBe(apiSubjects.length);
  for (const operation of apiSubjects) expect(operation).toMatch(/^[a-zA-Z]+$/);
});

describe('a fleet’s name', () => {
  it.each(['default', 'a', 'A-b_9', 'x'.repeat(63)])('may be %s', (name) => {
    expect(subjectsOf(name).fleet).toBe(name);
  });

  it.each(['', 'a.b', 'a b', '*', '>', 'ä', 'x'.repeat(64), 'a\n'])(
    'may not be %j, and the field is named',
    (name) => {
      const error = errorOf(() => subjectsOf(name));
      expect(error).toMatchObject({ code: 'INVALID', fields: [{ field: 'fleet' }] });
    },
  );
});

describe('the sender', () => {
  it.each(operations)('is read from the subject of a %s', (operation) => {
    expect(subjects.senderOf(subjects.agent(operation, agent('agent_001')))).toBe('agent_001');
  });

  it.each([
    ['another fleet', 'conclave.tan.agent.join.a'],
    ['a fleet whose name has the same prefix', 'conclave.redder.agent.join.a'],
    ['no agent subject', 'conclave.red.api.submit'],
    ['the private root', '_conclave.red.inbox.a'],
    ['no id', 'conclave.red.agent.join.'],
    ['an extra id', 'conclave.red.agent.join.a.b'],
    ['a wildcard', 'conclave.red.agent.join.*'],
    ['an id that is not a valid name', 'conclave.red.agent.join.a b'],
    ['an id that is too long', `conclave.red.agent.join.${'x'.repeat(64)}`],
    ['nothing', ''],
  ])('is absent for %s', (_, subject) => {
    expect(subjects.senderOf(subject)).toBeNull();
  });
});

describe('a person', () => {
  it('votes on a personal subject, separate from those of agents', () => {
    expect(subjects.person('alice')).toBe('conclave.red.person.ballot.alice');
    expect(subjects.personOf(subjects.person('alice'))).toBe('alice');
    expect(subjects.senderOf(subjects.person('alice'))).toBeNull();
    expect(subjects.personOf(subjects.agent('ballot', agent('alice')))).toBeNull();
  });

  it.each(['*', '>', 'a,b', '', 'x'.repeat(128)])('may not be named %j', (name) => {
    expect(errorOf(() => subjects.person(name))).toMatchObject({ fields: [{ field: 'person' }] });
    expect(subjects.personOf(`conclave.red.person.ballot.${name}`)).toBeNull();
  });
});

function errorOf(run: () => unknown): unknown {
  try {
    run();
  } catch (error) {
    expect(error).toBeInstanceOf(ConclaveError);
    return error;
  }
  throw new Error('nothing was thrown');
}

describe('allowed reply subjects', () => {
  const pinned = subjectsOf('red', { arePrefixesPinned: true });
  it.each([
    ['nowhere when none is wanted', null, null, true, true],
    ["a client's inbox", '_INBOX.x.1', null, true, true],
    ["a client's own prefix", '_INBOX_alice.x.1', null, true, true],
    ["an agent's own prefix", '_INBOX_agent.red.a.x.1', 'a', true, true],
    ['a plain inbox of an agent, unless prefixes are pinned', '_INBOX.x.1', 'a', true, false],
    ['not the ledger', '_conclave.red.ledger', null, false, false],
    ['not an inbox of work', '_conclave.red.inbox.b', 'a', false, false],
    ['not a heartbeat', 'conclave.red.agent.heartbeat.b', 'a', false, false],
    ['not an API of JetStream', '$JS.API.STREAM.PURGE.CONCLAVE_red', null, false, false],
    ["not another agent's prefix", '_INBOX_agent.red.b.x.1', 'a', false, false],
    ['not one whose id only starts like it', '_INBOX_agent.red.ab.x.1', 'a', false, false],
    ['not the same id in another fleet', '_INBOX_agent.blue.a.x.1', 'a', false, false],
    ['not what only looks like an inbox', 'x_INBOX.1', null, false, false],
  ])('%s', (_, subject, from, isOpen, isPinned) => {
    const id = from === null ? null : agent(from);
    expect(subjects.isReply(subject, id)).toBe(isOpen);
    expect(pinned.isReply(subject, id)).toBe(isPinned);
  });
});
