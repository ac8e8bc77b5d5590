/** Each role's permissions cover every subject in the code, because one missing subject stops a whole service. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { AgentId } from '../../../src/domain/base/ids.ts';
import { streamKinds, streamNamesOf, streamTable } from '../../../src/nats/streams/stream-table.ts';
import { subjectsOf } from '../../../src/wire/subjects.ts';
import { adminSubjects } from '../../../src/wire/admin-commands.ts';
import { apiSubjects } from '../../../src/wire/operations.ts';
import { root } from '../../support/docs.ts';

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
const orders = ([...adminSubjects, 'trigger', 'limit'] as const).map((operation) => subjects.api(operation));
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

/** The requests of JetStream's API that each role may make about every stream. The other roles may make none. */
const streamRights: Readonly<Record<string, readonly string[]>> = {
  'electable-agent': ['CREATE', 'INFO', 'MSG.GET', 'PURGE'],
  'http-server': ['INFO', 'MSG.GET'],
  operator: ['INFO', 'MSG.GET'],
};

test.each(['electable-agent', 'http-server', 'operator', 'agent', 'client', 'person'])(
  'the role %s has the same rights on every stream',
  (role) => {
    const needed = streamNamesOf(subjects).flatMap((stream) =>
      (streamRights[role] ?? []).flatMap((verb) =>
        ['$JS', '$JS.*'].map((api) => `${api}.API.STREAM.${verb}.${stream}`),
      ),
    );
    const listed = listOf(role, 'publish').filter((each) => each.includes('.API.STREAM.'));
    expect(listed.sort()).toEqual(needed.sort());
  },
);

test('a storage admin may create, copy and replace every stream', () => {
  const needed = streamNamesOf(subjects).flatMap((stream) => [
    ...['INFO', 'CREATE', 'UPDATE', 'DELETE', 'SNAPSHOT', 'RESTORE', 'MSG.GET'].flatMap((verb) =>
      ['$JS', '$JS.*'].map((api) => `${api}.API.STREAM.${verb}.${stream}`),
    ),
    ...['CREATE', 'DELETE'].flatMap((verb) =>
      ['$JS', '$JS.*'].map((api) => `${api}.API.CONSUMER.${verb}.${stream}.*`),
    ),
    `$JS.SNAPSHOT.ACK.${stream}.>`,
    `$JS.SNAPSHOT.RESTORE.${stream}.*`,
  ]);
  expect(listOf('storage-admin', 'publish')).toEqual(expect.arrayContaining(needed));
});

test('an electable agent may write to every stream', () => {
  const written = streamKinds.map((kind) => streamTable[kind].subject(subjects, '*'));
  expect(listOf('electable-agent', 'publish')).toEqual(expect.arrayContaining(written));
});

test('whoever may read the streams may follow the ledger', () => {
  const follow = [`$JS.API.CONSUMER.CREATE.${subjects.stream}.*`, `$JS.FC.${subjects.stream}.>`];
  for (const role of Object.keys(streamRights))
    expect(listOf(role, 'publish')).toEqual(expect.arrayContaining(follow));
});
