/** Each role's permissions cover every subject in the code, because one missing subject stops a whole service. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { AgentId } from '../../src/domain/base/ids.ts';
import { snapshotSubjectsOf } from '../../src/nats/ledger/snapshot-subjects.ts';
import { subjectsOf } from '../../src/wire/subjects.ts';
import { adminCommandNames } from '../../src/wire/admin-commands.ts';
import { apiSubjects } from '../../src/wire/operations.ts';
import { root } from '../support/docs.ts';

const subjects = subjectsOf('red');

/** What a role may publish on, or hear. */
function listOf(role: string, direction: 'publish' | 'subscribe'): string[] {
  const text = readFileSync(join(root, `infra/nats/permissions/${role}.conf`), 'utf8');
  const block = new RegExp(`^  ${direction} \\{ allow: \\[\\n(.*?)^  \\] \\}`, 'ms').exec(text)?.[1] ?? '';
  return [...block.matchAll(/^ +"(.*)"$/gm)].map(([, subject = '']) =>
    subject.replaceAll('<fleet>', 'red').replaceAll('<name>', 'ada'),
  );
}

const asked = apiSubjects.map((operation) => subjects.api(operation));
const orders = ([...adminCommandNames, 'trigger', 'limit'] as const).map((operation) =>
  subjects.api(operation),
);
const said = (['heartbeat', 'join', 'report', 'ballot'] as const).map((operation) =>
  subjects.agent(operation, 'ada' as AgentId),
);

test('an electable agent may subscribe to every verb, and an operator may call every verb', () => {
  expect(listOf('electable-agent', 'subscribe')).toEqual(expect.arrayContaining(asked));
  expect(listOf('operator', 'publish')).toEqual(expect.arrayContaining(asked));
});

test('a client may call every verb except those that control agents', () => {
  const client = listOf('client', 'publish').filter((each) => !each.endsWith('.backlog.*'));
  expect([...client].sort()).toEqual(asked.filter((each) => !orders.includes(each)).sort());
});

test('people vote under their own name, electable agents receive their ballots, and an HTTP server may forward them', () => {
  const own = subjects.person('ada');
  expect(listOf('electable-agent', 'subscribe')).toContain(subjects.people);
  expect(listOf('http-server', 'publish')).toContain(subjects.people);
  for (const role of ['person', 'operator']) expect(listOf(role, 'publish')).toContain(own);
  for (const role of ['agent', 'electable-agent', 'client'])
    expect(listOf(role, 'publish').filter((each) => each.includes('.person.'))).toEqual([]);
});

test('both kinds of agents may publish every agent message', () => {
  for (const role of ['agent', 'electable-agent'])
    expect(listOf(role, 'publish')).toEqual(expect.arrayContaining(said));
});

test('an HTTP server and an operator may read the ledger and its snapshots', () => {
  const { stream } = snapshotSubjectsOf('red');
  const read = [
    `$JS.API.STREAM.INFO.${subjects.stream}`,
    `$JS.API.CONSUMER.CREATE.${subjects.stream}.*`,
    `$JS.FC.${subjects.stream}.>`,
    `$JS.API.STREAM.INFO.${stream}`,
    `$JS.API.STREAM.MSG.GET.${stream}`,
  ];
  for (const role of ['http-server', 'operator', 'electable-agent'])
    expect(listOf(role, 'publish')).toEqual(expect.arrayContaining(read));
});
