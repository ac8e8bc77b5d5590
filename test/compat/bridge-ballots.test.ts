/** An outside voter's ballot counts under the permission files of either release. */
import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { connectFleet, joinFleet, startHttpServer } from '../../src/index.ts';
import { silentLog as log } from '../../src/runtime/messaging/log.ts';
import { conclave } from '../support/command.ts';
import { permissionsFolder, startPermittedServer, type Role } from '../support/permitted-server.ts';
import { PATIENCE_MS } from '../support/until.ts';

const fleet = 'guarded';
const prefixOf = (name: string): string => `_INBOX_client.${fleet}.${name}`;

/** A fleet with an open proposal that names the outside voters grace and hal. */
async function openVote(roleOfGrace: Role, folder: string) {
  const users = { 'electable-agent': ['ada'], 'http-server': ['web'], [roleOfGrace]: ['grace'] };
  const server = await startPermittedServer(fleet, users, folder);
  onTestFinished(() => server.stop());
  const agent = await joinFleet({
    ...server.login('ada'),
    fleet,
    id: 'ada',
    capabilities: ['dns'],
    vote: ({ seat }) => (seat === undefined ? 'abstain' : 'approve'),
    handleSignals: false,
    log,
  });
  onTestFinished(() => agent.leave());
  const client = await connectFleet({ ...server.login('root'), fleet, inboxPrefix: prefixOf('root'), log });
  onTestFinished(() => client.close());
  const id = await client.openProposal({
    type: 'change',
    voters: ['grace', 'hal'],
    quorum: 1,
    timeoutMs: 600_000,
  });
  const place = ['--servers', server.urlOf('grace'), '--fleet', fleet, '--inbox-prefix', prefixOf('grace')];
  return {
    id,
    server,
    client,
    voteAsGrace: () =>
      conclave(['vote', id, 'approve', '--as', 'grace', '--timeout', String(PATIENCE_MS), ...place]),
    approvers: async () =>
      (await client.proposal(id)).ballots
        .filter(({ decision }) => decision === 'approve')
        .map(({ voter }) => voter),
  };
}

test('ballots work under the permissions of 0.1.0, by the command and over HTTP', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'conclave-permissions-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  cpSync(join(import.meta.dirname, 'permissions-0-1'), folder, { recursive: true });
  cpSync(join(permissionsFolder, 'users.sh'), join(folder, 'users.sh'));
  const { id, server, client, voteAsGrace, approvers } = await openVote('operator', folder);
  expect(await voteAsGrace()).toMatchObject({ exitCode: 0, stderr: '' });

  const http = await startHttpServer({
    ...server.login('web'),
    fleet,
    inboxPrefix: prefixOf('web'),
    port: 0,
    timeoutMs: PATIENCE_MS,
    log,
  });
  onTestFinished(() => http.close());
  const answer = await fetch(`${http.url}/coordination/consensus/proposals/${id}/ballots`, {
    method: 'POST',
    headers: { 'Content-Type': 'application/json' },
    body: JSON.stringify({ voter: 'hal', decision: 'approve' }),
  });
  expect(answer.status).toBe(201);
  expect(await approvers()).toEqual(['grace', 'hal']);
  expect((await client.propose({ type: 'change', panel: ['dns'], timeoutMs: PATIENCE_MS })).status).toBe(
    'approved',
  );
});

test('ballots work with the role person of 0.2.0, which may not use api.vote', async () => {
  const { voteAsGrace, approvers } = await openVote('person', permissionsFolder);
  expect(await voteAsGrace()).toMatchObject({ exitCode: 0 });
  expect(await approvers()).toEqual(['grace']);
});
