/** An operator drops a call and clears a backlog over HTTP, with the command and through MCP. */
import { StdioClientTransport } from '@modelcontextprotocol/client/stdio';
import { expect, test } from 'vitest';
import { defineActor } from '../../src/index.ts';
import { conclave, program } from '../support/command.ts';
import { assistantOn } from '../support/mcp-client.ts';
import { until } from '../support/until.ts';
import { root, withSites } from './site.ts';

const account = defineActor('account', {
  state: () => ({ balance: 0 }),
  methods: {
    deposit: ({ state }, amount) => (state.balance += amount),
    refuse() {
      throw new Error('no template');
    },
    spoil: ({ step }) => step('pay', () => 1).then(Symbol),
    async verify({ step, sleep }) {
      await step('reserve', () => 1);
      await sleep('hold', 86_400_000);
    },
  },
});
const site = withSites();

/** Call 2 of alice waits for a day. */
async function start() {
  const here = await site({ agents: [{ id: 'ada', tasks: [account.handle()] }] });
  const { fleet } = here.agents[0];
  const alice = fleet.actor(account, 'alice');
  await alice.call('deposit', 50);
  await alice.send('verify');
  const { id } = await alice.current();
  await until(async () => (await fleet.task(id)).waiting.note?.includes('hold') === true);
  const address = ['--servers', here.servers, '--fleet', here.fleet];
  const command = async (...words) => (await conclave([...words, ...address])).stdout.trim();
  const post = (path, json) => here.call(`${root}/tasks/${path}`, { json });
  const refusal = async (...words) => (await conclave([...words, ...address])).stderr.trim();
  return { here, alice, id, address, command, refusal, post };
}

test('over HTTP', async () => {
  const { alice, id, post } = await start();
  expect((await post('cancel', { status: 'suspended' })).body).toMatchObject({ count: 0, skipped_actors: 1 });
  expect((await post('cancel', { all: true, force: true, dry_run: true })).body).toMatchObject({
    actors: 1,
    types: [{ task_type: 'account', count: 1, actors: 1 }],
  });
  const drop = (more) => post(`${id}/retry`, { skip: true, call: 2, ...more });
  expect((await drop({ dry_run: true })).body.plan.drops).toMatchObject({ steps: ['reserve', 'hold'] });
  expect([(await drop()).status, (await drop()).status, (await drop({ call: 9 })).status]).toEqual([
    200, 409, 400,
  ]);
  expect(await alice.call('deposit', 7)).toBe(57);
});

test('the command shows reminders, calls and rejected actors, and names actors and flags', async () => {
  const { here, alice, id, command, refusal, post } = await start();
  await alice.send('deposit', 3, { everyMs: 3_600_000, reminder: 'interest' });
  const [task, explanation, dryRun, hint, ended, option] = await Promise.all([
    command('task', 'alice'),
    command('explain', 'alice'),
    command('cancel', 'alice', '--force', '--dry-run'),
    refusal('retry', 'alice'),
    refusal('retry', 'alice', '--skip', '--call', '1'),
    refusal('send', '--type', 'account', '--name', 'bob', '--message', '{}'),
  ]);
  for (const text of [task, explanation]) expect(text).toMatch(/\ninterest +deposit +in .* 1 ?h +3/);
  expect(explanation).not.toContain('restart');
  expect(dryRun).toMatch(
    /1 actor would be discarded; 1 task would lose unread calls or messages \(1 account\)$/,
  );
  expect(hint).toContain('pass that number as --call, with --skip');
  expect(ended).toContain(`call 1 of actor account alice (${id}) has ended`);
  expect(option).toContain('send with --or-start');

  await command('retry', id, '--skip', '--call', '2');
  await expect(alice.call('refuse', { invoice: 7 })).rejects.toThrow('no template');
  const [history, failures] = await Promise.all([command('history', '--task', id), command('failures')]);
  expect(history).toMatch(
    /\n1 .* deposit +returned +50\n2 .* verify +dropped.*\n3 .* refuse +rejected +\{"invoice":7\}/,
  );
  expect(failures).toMatch(new RegExp(`\\n${id} +1 +0 .* 3 .* alice\\n1 actor\\n`));
  const { groups } = (await here.call(`${root}/failures`)).body;
  expect(groups[0].rejected.latest).toMatchObject([{ task_id: id, name: 'alice', call: 3 }]);

  await expect(alice.call('spoil')).rejects.toThrow('has failed');
  expect(await refusal('delete', id)).toContain('pass force');
  expect((await post(`${id}/delete`, {})).status).toBe(409);
  expect(await command('cancel', id, '--force', '--dry-run')).toContain(
    'the state of this actor is discarded',
  );
  expect(await alice.state()).toEqual({ balance: 50 });
  expect((await post(`${id}/delete?force=true`, {})).status).toBe(200);
});

test('with the command and through MCP', async () => {
  const { alice, id, address, command } = await start();
  expect(await command('cancel', '--status', 'suspended', '--yes')).toContain('1 actor left out');
  expect(await command('cancel', '--all', '--force', '--dry-run')).toMatch(
    /^1 task, as of entry \d+ \(1 account\); the state of 1 actor would be discarded/,
  );
  expect(await command('task', id)).toMatch(
    /\nin call +2 \(verify\) for .*--skip --call 2.*\nstate +\{"balance":50\}/,
  );
  const drop = ['retry', id, '--skip', '--call', '2'];
  expect(await command(...drop, '--dry-run')).toMatch(
    /would drop call 2 \(verify\).*stay unless they have an undo: reserve, hold; nothing/,
  );
  expect(await command(...drop)).toMatch(/^dropped call 2 \(verify\)/);
  expect(await alice.call('deposit', 7)).toBe(57);
  await until(async () => /call 2 of .*alice.* was dropped/.test(await command('history')));
  expect(await command('history')).not.toContain('retried');

  const args = [program, 'mcp', ...address, '--allow', 'cancel'];
  const transport = new StdioClientTransport({ command: process.execPath, args });
  const { call, asked } = await assistantOn(transport, { revision: '2025-11-25', person: false });
  await call('cancel_task', { id, force: true });
  expect(asked).toEqual([
    expect.stringContaining('It is the actor "alice", and its state will be discarded'),
  ]);
  expect(await command('cancel', id, '--force')).toContain('the state of this actor is discarded');
});
