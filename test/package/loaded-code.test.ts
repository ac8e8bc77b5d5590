/**
 * What programs load of the built package. The time to start follows the bytes that Node must compile, and unlike that time they are
 * the same on every machine.
 */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { joinFleet, type Agent } from '../../src/index.ts';
import { sumOf } from '../../src/lib/sum.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { program as command } from '../support/command.ts';
import { loadedBy, type Loaded } from '../support/loaded-code.ts';
import { withServer } from '../support/nats-server.ts';

/** Kilobytes by part: a package, a folder of `src`, or `dist/lib` for what the bundler adds. */
type Sizes = Readonly<Record<string, number>>;

/** A program may load this much more than the sum of its recorded sizes. */
const HEADROOM = 0.05;

/** The sizes of each program. To change its budget on purpose, replace them with those that its failure prints. */
const recorded = JSON.parse(readFileSync(join(import.meta.dirname, 'loaded-code.json'), 'utf8')) as Record<
  keyof typeof programs,
  Sizes
>;

/** The code of agents, of readers of the ledger and of servers. */
const notForClients = [
  'node_modules/xstate/',
  'node_modules/fastify/',
  'actors/',
  'src/domain/checks/',
  'src/domain/fleet/apply.ts',
  'src/domain/placement/placement.ts',
  'src/domain/tasks/decide-tasks.ts',
  'src/runtime/node.ts',
  'src/runtime/agent/',
  'src/runtime/election/',
  'src/runtime/heartbeats/',
  'src/runtime/leader/',
  'src/runtime/ledger/',
  'src/runtime/reads/past/',
  'src/runtime/reads/queries.ts',
  'src/sdk/steps/journal/',
  'src/sdk/steps/kinds/',
  'src/nats/server/server-process.ts',
];
/** The package exports this error class. */
const exempt = ['src/runtime/agent/attempts/retry-later.ts'];

const server = withServer();
let agent: Agent;
beforeAll(async () => {
  const tasks = { answer: () => 42 };
  agent = await joinFleet({ servers: server().url, id: 'ada', tasks, log: silentLog, handleSignals: false });
});
afterAll(() => agent.leave());

const script = (source: string): string[] => ['--input-type=module', '--eval', source];

const programs = {
  import: {
    words: () => script(`import * as all from 'conclave'; console.log(typeof all.joinFleet);`),
    prints: 'function',
  },
  client: {
    words: (url: string) =>
      script(`
        import { connectFleet, defineTask } from 'conclave';
        const fleet = await connectFleet({ servers: '${url}' });
        console.log(await (await fleet.submit(defineTask('answer'))).result());
        await fleet.close();`),
    prints: '42',
  },
  help: { words: () => [command, '--help'], prints: 'Usage: conclave' },
  submit: { words: (url: string) => [command, 'submit', 'answer', '--wait', '--servers', url], prints: '42' },
};

describe.each(Object.keys(programs) as (keyof typeof programs)[])('%s', (name) => {
  let loaded: Loaded;
  beforeAll(async () => {
    loaded = await loadedBy(programs[name].words(server().url));
    expect(loaded.stdout).toContain(programs[name].prints);
  });

  test("loads none of the agent's code", () => {
    const found = [...loaded.bytes.keys()].filter((path) =>
      notForClients.some((each) => path.startsWith(each)),
    );
    expect(found.filter((path) => !exempt.includes(path))).toEqual([]);
  });

  test('stays within its budget of loaded bytes', () => {
    const sizes = sizesOf(loaded);
    const budget = Math.round((1 + HEADROOM) * totalOf(recorded[name]));
    expect(totalOf(sizes), growthText(recorded[name], sizes)).toBeLessThanOrEqual(budget);
  });
});

test('every path that a client must not load exists', () => {
  expect(notForClients.filter((path) => !existsSync(join(import.meta.dirname, '../..', path)))).toEqual([]);
});

test('the codec of exact values loads at its first use', async () => {
  const { stdout, bytes } = await loadedBy(
    script(`
      import { connectFleet, defineTask } from 'conclave';
      const fleet = await connectFleet({ servers: '${server().url}' });
      const task = await fleet.submit(defineTask('answer', { values: 'exact' }), 2n ** 64n);
      console.log((await fleet.task(task.id)).payload);
      await fleet.close();`),
  );
  expect(stdout).toContain('18446744073709551616');
  expect([...bytes.keys()]).toContain('src/values/exact.ts');
});

test('an exported chart loads at its first use, and is an XState machine whatever that use is', async () => {
  const { stdout, bytes } = await loadedBy(
    script(`
      import { inspect } from 'node:util';
      import * as charts from 'conclave';
      import { createActor, StateMachine } from 'xstate';
      const task = createActor(charts.taskMachine).start();
      task.send({ type: 'task.submitted', task: { approval: {} } });
      console.log(JSON.stringify([
        task.getSnapshot().value,
        charts.agentMachine instanceof StateMachine,
        Object.keys(charts.electionMachine).includes('config'),
        JSON.parse(JSON.stringify(charts.memberMachine)).id,
        Object.freeze(charts.proposalMachine).provide({}).id,
        inspect(charts.coordinatorMachine, { depth: 0 }).includes("id: 'coordinator'"),
      ]));`),
  );
  expect(JSON.parse(stdout)).toEqual([
    { waiting: 'awaiting_approval' },
    true,
    true,
    'member',
    'proposal',
    true,
  ]);
  expect([...bytes.keys()]).toContain('actors/task.ts');
});

function sizesOf({ bytes }: Loaded): Sizes {
  const parts = new Map<string, number>();
  for (const [path, length] of bytes) {
    const part = /^(?:node_modules\/)?((?:@[^/]+|src|dist)\/[^/]+|[^/]+)/.exec(path)?.[1] ?? path;
    parts.set(part, (parts.get(part) ?? 0) + length);
  }
  const sizes = [...parts].map(([part, length]) => [part, Math.round(length / 1_000)] as const);
  return Object.fromEntries(sizes.filter(([, size]) => size > 0).sort((a, b) => b[1] - a[1]));
}

function totalOf(sizes: Sizes): number {
  return sumOf(Object.values(sizes), (size) => size);
}

function growthText(before: Sizes, now: Sizes): string {
  const lines = Object.entries(now)
    .map(([part, size]) => ({ part, size, growth: size - (before[part] ?? 0) }))
    .filter(({ growth }) => growth > 0)
    .sort((a, b) => b.growth - a.growth)
    .map(({ part, size, growth }) => `  ${part} grew by ${growth} KB to ${size} KB`);
  return ['', ...lines, `Sizes for loaded-code.json: ${JSON.stringify(now)}`, 'KB in all'].join('\n');
}
