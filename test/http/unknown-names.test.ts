/** A filter or pause with a misspelt name succeeds with a warning, over HTTP and in the command. */
import { expect, test } from 'vitest';
import { conclave } from '../support/command.ts';
import { root, withSites } from './site.ts';

const open = withSites();
const agents = [{ id: 'ada', capabilities: ['gpu'], tasks: { send_mail: () => 'sent' } }];

test('unknown names are reported over HTTP', async () => {
  const { call } = await open({ agents });
  const warningsOf = async (path: string, options = {}): Promise<unknown> => {
    const { status, body } = await call(`${root}/${path}`, options);
    expect(status).toBe(200);
    return (body as { warnings?: unknown }).warnings;
  };
  const put = { method: 'PUT', json: {} };
  expect(await warningsOf('pauses/type:send_mial', put)).toEqual([
    'no task or agent has the type send_mial; did you mean send_mail?',
  ]);
  expect(await warningsOf('pauses/type:send_mail', put)).toBeUndefined();
  expect(await warningsOf('tasks/retry', { method: 'POST', json: { code: 'TIMEOUT' } })).toEqual([
    expect.stringContaining('did you mean TIMED_OUT?'),
  ]);
  expect(await warningsOf('tasks?agent=ADA')).toEqual(['no agent has the id ADA; did you mean ada?']);
  expect(await warningsOf('agents?capability=windows')).toEqual([expect.stringContaining('known: gpu')]);
  expect(await warningsOf('tasks?type=send_mail&capability=gpu')).toBeUndefined();
});

test('the command reports unknown names on standard error', async () => {
  const { servers, fleet } = await open({ agents });
  const at = ['--servers', servers, '--fleet', fleet];
  expect(await conclave(['pause', 'type:send_mial', ...at])).toEqual({
    exitCode: 0,
    stdout: 'type:send_mial is paused\n',
    stderr: 'conclave: warning: no task or agent has the type send_mial; did you mean send_mail?\n',
  });
  const { exitCode, stdout, stderr } = await conclave(['retry', '--code', 'TIMEOUT', '--json', ...at]);
  expect([exitCode, JSON.parse(stdout).count]).toEqual([0, 0]);
  expect(JSON.parse(stderr).warning).toContain('did you mean TIMED_OUT?');
});
