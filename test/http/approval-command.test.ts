/** The command shows the task behind an approval, and can refuse to vote on another one. */
import { expect, test } from 'vitest';
import { makeToken } from '../../src/http/access/tokens.ts';
import { conclave } from '../support/command.ts';
import { root, withSites } from './site.ts';

const open = withSites();

test('the approval command shows the type, target, payload and submitter', async () => {
  const bob = makeToken('bob', ['read', 'operate']);
  const { call, servers, fleet } = await open({ agents: [{ id: 'ada' }], http: { tokens: [bob.entry] } });
  const run = (...words: string[]) => conclave([...words, '--servers', servers, '--fleet', fleet]);
  const json = {
    task_type: 'wipe',
    target: 'a\u202eb',
    payload: { disk: 1 },
    approval: { people: ['alice'] },
  };
  await call(`${root}/tasks`, { method: 'POST', json, headers: { Authorization: `Bearer ${bob.token}` } });
  const { stdout: list } = await run('proposals');
  expect(list).toContain('bob  run wipe on "a\\u202eb" with {"disk":1}');
  const vote = ['vote', /^\w{26}/m.exec(list)![0], 'approve', '--as', 'alice'];

  const wrong = await run(...vote, '--task', 'another');
  expect(wrong).toMatchObject({ exitCode: 1, stdout: '' });
  const right = await run(...vote, '--task', /decides task (\w+)/.exec(wrong.stderr)![1]!);
  expect(right.stdout).toBe(`alice votes approve on ${vote[1]}\n`);
  expect(right.stderr).toMatch(/task type +wipe\ntarget +a\\u202eb\npayload +{"disk":1}\nsubmitter +bob\n$/);
});
