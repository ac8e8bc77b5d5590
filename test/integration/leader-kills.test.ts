/**
 * The leader is killed again and again while proposals are open, ballots on their way and tasks running: real
 * processes, SIGKILL. Every proposal is decided once, every voter counted once, every task has one outcome.
 */
import { afterEach, expect, test } from 'vitest';
import {
  connectFleet,
  verifyLedger,
  type Fleet,
  type ProposalResult,
  type TaskHandle,
} from '../../src/index.ts';
import { endAgents, startAgent, type AgentProcess } from '../support/agent-process.ts';
import { withServer } from '../support/nats-server.ts';
import { probingSettings } from '../support/patient-settings.ts';
import { until } from '../support/until.ts';

/** By hand: KILLS=20. */
const kills = Number(process.env['KILLS'] ?? 4);
const fleetName = 'kills';
const priorities: Readonly<Record<string, number>> = { a: 4, b: 3, c: 2, d: 1 };
const everybody = Object.keys(priorities);
const people = ['ann', 'bob', 'cyd', 'dan'] as const;
/** Every agent is required, and so are ann and dan, so a lost or duplicated ballot shows in the result. */
const policy = { type: 'policy', people, approvals: 2, agents: true, quorum: 1, timeoutMs: 120_000 };

const server = withServer();
let client: Fleet | undefined;

afterEach(async () => {
  await endAgents();
  await client?.close();
});

function start(id: string): Promise<AgentProcess> {
  const settings = { ...probingSettings, unreachableMs: 300 };
  return startAgent({
    servers: server().url,
    fleet: fleetName,
    id,
    priority: priorities[id] ?? 0,
    slots: 8,
    settings,
  });
}

const areAllAlive = async (fleet: Fleet): Promise<boolean> =>
  (await fleet.agents({ state: 'alive' })).length === everybody.length;

/** What was open, and under way, when a leader died. */
interface Round {
  readonly decided: readonly ProposalResult[];
  readonly tasks: readonly TaskHandle[];
}

/** One kill: ann and bob have voted before it, cyd's ballots are on their way, dan votes when the killed one is back. */
async function round(fleet: Fleet, agents: Map<string, AgentProcess>): Promise<Round> {
  await until(() => areAllAlive(fleet));
  const { leader } = await fleet.status();
  const open = await Promise.all([1, 2, 3].map(() => fleet.openProposal(policy)));
  const tasks = await fleet.submitMany(
    Array.from({ length: 20 }, (_, i) => ({ type: 'slow', payload: { ms: 20 * i }, maxRetries: 10 })),
  );
  await Promise.all(tasks.map((task) => task.assigned()));
  const vote = (person: string, decision: 'approve' | 'abstain'): Promise<unknown> =>
    Promise.all(open.map((proposal) => fleet.vote({ proposal, person, decision })));
  await vote('ann', 'approve');
  await vote('bob', 'abstain');
  // The leader might otherwise be declared dead without having voted.
  for (const proposal of open)
    await until(async () => (await fleet.proposal(proposal)).ballots.some(({ voter }) => voter === leader));

  const onTheirWay = [vote('cyd', 'abstain'), fleet.submitMany([{ type: 'echo', payload: 1 }])] as const;
  agents.get(leader ?? '')?.signal('SIGKILL');
  const [, more] = await Promise.all(onTheirWay);
  // Repeat the ballot to the current leader, and also try a different one.
  await vote('ann', 'approve');
  await expect(vote('bob', 'approve')).rejects.toMatchObject({ code: 'ALREADY_VOTED' });

  agents.set(leader ?? '', await start(leader ?? ''));
  await vote('dan', 'approve');
  const decided = await Promise.all(open.map((proposal) => fleet.decision(proposal)));
  await Promise.all([...tasks, ...more].map((task) => task.outcome()));
  return { decided, tasks: [...tasks, ...more] };
}

/** How often each of these is in the ledger. */
async function counted(): Promise<ReadonlyMap<string, number>> {
  const counts = new Map<string, number>();
  const count = (what: string): void => void counts.set(what, (counts.get(what) ?? 0) + 1);
  const report = await verifyLedger({
    servers: server().url,
    fleet: fleetName,
    onEntry: ({ events }) => {
      for (const event of events) {
        if (event.type === 'proposal.decided') count(`${event.id} decided`);
        if (event.type === 'ballot.cast') count(`${event.id} ${event.voter}`);
        if (event.type === 'task.completed' || event.type === 'task.failed') count(`${event.id} ended`);
      }
    },
  });
  expect(report.problems).toEqual([]);
  expect(report.doubleOutcomes).toBe(0);
  expect(report.terms.length).toBeGreaterThan(kills);
  return counts;
}

test('killing leaders during votes and tasks loses no ballot, decision or outcome', async () => {
  const agents = new Map<string, AgentProcess>();
  await Promise.all(everybody.map(async (id) => agents.set(id, await start(id))));
  client = await connectFleet({ servers: server().url, fleet: fleetName, timeoutMs: 60_000 });
  const rounds: Round[] = [];
  for (let i = 0; i < kills; i++) rounds.push(await round(client, agents));

  const decided = rounds.flatMap((each) => each.decided);
  const tasks = rounds.flatMap((each) => each.tasks);
  const ofPeople = { ann: 'approve', bob: 'abstain', cyd: 'abstain', dan: 'approve' };
  const ballots = Object.entries(ofPeople).map(([voter, decision]) => ({ voter, decision }));
  for (const each of decided)
    expect(each).toMatchObject({
      status: 'approved',
      approve: 4,
      notVoted: 0,
      proposal: { people: { ballots } },
    });
  const outcomes = await Promise.all(tasks.map((task) => task.outcome()));
  expect(outcomes.filter(({ status }) => status !== 'completed')).toEqual([]);

  const expected = [
    ...decided.map(({ id }) => `${id} decided`),
    ...decided.flatMap(({ id }) => [...everybody, ...people].map((voter) => `${id} ${voter}`)),
    ...tasks.map(({ id }) => `${id} ended`),
  ];
  const counts = await counted();
  expect([...counts.keys()].sort()).toEqual(expected.sort());
  expect([...counts].filter(([, times]) => times !== 1)).toEqual([]);
});
