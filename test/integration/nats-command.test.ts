/**
 * docs/guides/nats-command.md: every command in it is run with the real `nats` command against a real fleet, and does what is
 * recorded there. `make docs` records the output again.
 */
import { execa } from 'execa';
import { chmodSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { createMachine } from 'xstate';
import { defineMachine } from '../../src/machines/index.ts';
import { connectFleet, defineActor, joinFleet, type Agent, type Fleet } from '../../src/index.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { program } from '../support/command.ts';
import { root, textOf } from '../support/docs.ts';
import { natsCommandFolder } from '../support/nats-command.ts';
import { withServer } from '../support/nats-server.ts';
import { until } from '../support/until.ts';

const path = 'docs/guides/nats-command.md';
const server = withServer();
const tools = mkdtempSync(join(tmpdir(), 'conclave-tools-'));
let agents: Agent[];
let fleet: Fleet;
let other: Fleet;
let folder: string | null;

const charger = defineMachine(
  'charger',
  createMachine({
    initial: 'idle',
    states: { idle: { on: { plug: 'charging' } }, charging: { on: { plug: 'idle' } } },
  }),
  { publish: true },
);

beforeAll(async () => {
  // First: it may have to be built, which takes minutes.
  folder = await natsCommandFolder();
  const shared = { servers: server().url, handleSignals: false, log: silentLog };
  const scan = () => ({ findings: [] });
  const { handler: account } = defineActor('account', {
    state: () => ({ balance: 0 }),
    methods: { deposit: ({ state }, amount: number) => (state.balance += amount) },
  }).handle();
  agents = [
    await joinFleet({ ...shared, id: 'ada', priority: 2 }),
    await joinFleet({ ...shared, id: 'bob', priority: 1 }),
    await joinFleet({
      ...shared,
      id: 'cas',
      electable: false,
      slots: 4,
      tasks: { scan, account, charger: charger.handle().handler },
    }),
    await joinFleet({ ...shared, id: 'cas', fleet: 'night', tasks: { scan } }),
  ];
  fleet = await connectFleet({ servers: server().url, log: silentLog });
  await until(async () =>
    (await fleet.agents()).every(
      ({ activity, isStandby, electable }) => activity === 'online.active.idle' && isStandby === electable,
    ),
  );
  await fleet.named(charger, 'north.7').request({ type: 'hello' }, { orStart: null });
  other = await connectFleet({ servers: server().url, fleet: 'night', log: silentLog });
  writeFileSync(join(tools, 'conclave'), `#!/bin/sh\nexec '${process.execPath}' '${program}' "$@"\n`);
  chmodSync(join(tools, 'conclave'), 0o755);
});

afterAll(async () => {
  await fleet.close();
  await other.close();
  for (const each of agents.reverse()) await each.leave();
  rmSync(tools, { recursive: true });
});

test('every command does what is recorded beside it, and nothing reaches another fleet', async (context) => {
  if (folder === null) {
    process.stderr.write('SKIPPED: there is no nats command, and no Go to build it with\n');
    context.skip();
    return;
  }
  const before = await other.status();
  await expect(await played(textOf(path), folder)).toMatchFileSnapshot(join(root, path));
  const after = await other.status();
  expect([after.tasks.total, after.proposals.total, after.term]).toEqual([0, 0, before.term]);
});

const id = /\b01[0-9A-Z]{24}\b/g;

/** Returns the document with its outdated outputs replaced. */
async function played(document: string, folder: string): Promise<string> {
  /** An id in the document → the corresponding id in this run. */
  const real = new Map<string, string>();
  let replayed = document;
  for (const [block, commands = '', recorded = ''] of document.matchAll(
    /^```sh\n(.*?)^```\n\n```text\n(.*?)^```$/gms,
  )) {
    const said = await run(
      commands.replaceAll(id, (each) => real.get(each) ?? each),
      folder,
    );
    const [was, is] = [recorded.match(id) ?? [], said.match(id) ?? []];
    if (was.length === is.length) for (const [i, each] of was.entries()) real.set(each, is[i] ?? each);
    if (masked(said) === masked(recorded)) continue;
    const shown = new Map([...real].map(([written, now]) => [now, written]));
    const output = said.replaceAll(id, (each) => shown.get(each) ?? each);
    replayed = replayed.replace(block, () => block.replace(`text\n${recorded}`, () => `text\n${output}`));
  }
  return replayed;
}

/** Both transitions are published together, so a listener's first message is always the same one. */
async function plugTwice(): Promise<void> {
  const instance = fleet.named(charger, 'north.7');
  await fleet.pause('type:charger');
  await instance.send({ type: 'plug' });
  await instance.send({ type: 'plug' });
  await fleet.resume('type:charger');
  await instance.request({ type: 'hello' });
}

/** What the commands print; while they listen, others submit tasks. */
async function run(commands: string, folder: string): Promise<string> {
  const env = {
    NATS_URL: server().url,
    PATH: `${folder}:${tools}:${String(process.env['PATH'])}`,
    XDG_CONFIG_HOME: tools,
  };
  const running = execa('bash', ['-c', commands], { env });
  let isOver = false;
  const ended = running.finally(() => (isOver = true));
  if (commands.startsWith('nats sub')) {
    await until(async () => {
      if (isOver) return true;
      if (commands.includes('charger')) await plugTwice();
      else await (await fleet.submit({ type: 'scan' })).result();
      return isOver;
    });
  }
  const { stdout } = await ended;
  // There is briefly no leader after an election request, and a start is reported slightly late.
  await until(async () => {
    const { hasLeader, tasks } = await fleet.status();
    return hasLeader && tasks.byStatus.assigned === 0;
  });
  return `${stdout
    .replaceAll(/[ \t]+$/gm, '')
    .replaceAll(/\n{2,}/g, '\n')
    .trim()}\n`;
}

/** Its words, without what differs each time: ids, times and counts, the order of rows and fields, and cells that equal those above. */
function masked(output: string): string {
  const words = output
    .replaceAll(/[A-Za-z0-9]{22,}/g, 'x')
    .replaceAll(/(?<=\d) (?:ms|s|min)\b/g, '')
    .replaceAll(/\bnull\b|(?:\d+(?:[.:-]\d+)*(?:ns|µs|ms|[hms])*)+/g, '0')
    .replaceAll(/─+/g, '─')
    .split(/[\s│,{}]+/);
  return [...new Set(words)].sort().join('\n');
}
