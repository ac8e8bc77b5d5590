/** Every operation under every shipped role: it reaches the leader, or fails with `FORBIDDEN`. Also the permission files of 0.2.0. */
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { problemOf } from '../../src/domain/base/errors.ts';
import { joinFleet, type Agent, type JoinOptions } from '../../src/index.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { openClient } from '../../src/sdk/client.ts';
import { adminSubjects } from '../../src/wire/admin-commands.ts';
import { firstReleaseOf, isRead, apiSubjects, type ApiSubject } from '../../src/wire/operations.ts';
import {
  permissionsFolder,
  startPermittedServer,
  type PermittedServer,
  type Role,
} from '../support/permitted-server.ts';
import { PATIENCE_MS } from '../support/until.ts';

const fleet = 'roles';

function joinAda(server: PermittedServer, options: Partial<JoinOptions> = {}): Promise<Agent> {
  const login = { ...server.login('ada'), fleet, id: 'ada', arePrefixesPinned: true };
  return joinFleet({ ...login, handleSignals: false, log: silentLog, ...options });
}

describe('the shipped roles', () => {
  const forOperators: readonly ApiSubject[] = [...adminSubjects, 'trigger', 'limit'];
  /** A role's user has the name of the role. A viewer cannot receive replies at all. */
  const roles: Record<Exclude<Role, 'viewer'>, [inbox: string, allows: (name: ApiSubject) => boolean]> = {
    operator: ['client', () => true],
    'http-server': ['http', () => true],
    client: ['client', (name) => !forOperators.includes(name)],
    person: ['client', (name) => isRead(name) && name !== 'barrier'],
    agent: ['agent', () => false],
    'electable-agent': ['agent', () => false],
  };
  let server: PermittedServer;
  let leader: Agent;

  beforeAll(async () => {
    const users = Object.fromEntries(Object.keys(roles).map((role) => [role, [role]]));
    server = await startPermittedServer(fleet, { ...users, 'electable-agent': ['ada', 'electable-agent'] });
    leader = await joinAda(server);
  });
  afterAll(async () => {
    await leader.leave();
    await server.stop();
  });

  test.concurrent.for(Object.entries(roles))(
    '%s may make exactly its own calls, and gets FORBIDDEN for the others',
    async ([role, [inbox, allows]], { expect, onTestFinished }) => {
      const inboxPrefix = `_INBOX_${inbox}.${fleet}.${role}`;
      const client = await openClient(
        { ...server.login(role), fleet, inboxPrefix, log: silentLog },
        PATIENCE_MS,
      );
      onTestFinished(() => client.close());
      // The leader refuses the unknown field, which shows that the request arrived, and changes nothing.
      const codeOf = (name: ApiSubject): Promise<string> =>
        client.caller.call(name, { unknownField: true }).then(
          () => 'accepted',
          (error: unknown) => problemOf(error).code,
        );
      const codes = await Promise.all(apiSubjects.map(async (name) => [name, await codeOf(name)]));
      expect(codes).toEqual(apiSubjects.map((name) => [name, allows(name) ? 'INVALID' : 'FORBIDDEN']));
    },
  );
});

test('a leader under the permission files of 0.2.0 works, and warns once', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'conclave-permissions-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  cpSync(permissionsFolder, folder, { recursive: true });
  const added = apiSubjects
    .filter((name) => !['0.1.0', '0.2.0'].includes(firstReleaseOf(name)))
    .map((name) => `api.${name}`);
  const role = join(folder, 'electable-agent.conf');
  const isAdded = (line: string): boolean =>
    /\.(output|backlog)\./.test(line) || added.some((each) => line.endsWith(`.${each}"`));
  const lines = readFileSync(role, 'utf8').split('\n');
  writeFileSync(role, lines.filter((line) => !isAdded(line)).join('\n'));
  const server = await startPermittedServer(fleet, { 'electable-agent': ['ada'], client: ['shop'] }, folder);
  onTestFinished(() => server.stop());

  const named: string[] = [];
  const warn = vi.fn((fields: object) => named.push(...((fields as { subjects?: string[] }).subjects ?? [])));
  const error = vi.fn();
  const ada = await joinAda(server, {
    log: { ...silentLog, warn, error },
    tasks: { talk: (_, { write }) => write('hello') },
  });
  onTestFinished(() => ada.leave());
  const inboxPrefix = `_INBOX_client.${fleet}.shop`;
  const client = await openClient(
    { ...server.login('shop'), fleet, inboxPrefix, log: silentLog },
    PATIENCE_MS,
  );
  onTestFinished(() => client.close());
  await client.caller.call('submit', { tasks: [{ type: 'talk' }, { type: 'talk' }], key: 'talk' });

  const refusals = (subject: string): number =>
    server.refused().filter((each) => each.includes(subject)).length;
  const subjects = [...added, 'backlog.>', 'output.>'].map((each) => `conclave.${fleet}.${each}`);
  await vi.waitFor(() => {
    expect(refusals('.api.send')).toBeGreaterThanOrEqual(3);
    expect(refusals('.output.')).toBeGreaterThanOrEqual(2);
    expect(named.toSorted()).toEqual(subjects.toSorted());
  }, PATIENCE_MS);
  expect(error.mock.calls).toEqual([]);
  const apiWarnings = warn.mock.calls.filter(([fields]) => JSON.stringify(fields).includes('.api.'));
  expect(apiWarnings).toHaveLength(1);
});
