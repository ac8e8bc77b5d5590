/** Late and duplicate messages, and those of agents that were declared dead, do not affect newer work. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect, type Msg, type NatsConnection } from 'nats';
import { expect, onTestFinished, test } from 'vitest';
import { verifyLedger } from '../../../src/index.ts';
import { withServer } from '../../support/nats-server.ts';
import { PATIENCE_MS, until } from '../../support/until.ts';
import {
  echoes,
  expectEachOnce,
  leadersOf,
  noAppendTimeout,
  noHeartbeatTimeout,
  withStage,
  type Scene,
} from './stage.ts';

const server = withServer();
const stage = withStage('late');

/** A task whose handler runs on each agent until the test opens the gate for that agent. */
function newGate() {
  const gate = mkdtempSync(join(tmpdir(), 'conclave-gate-'));
  onTestFinished(() => rmSync(gate, { recursive: true }));
  return {
    task: { type: 'gated', payload: { gate } },
    openFor: (agent: string) => writeFileSync(join(gate, agent), ''),
  };
}

interface Tape {
  /** The captured agent messages of these operations. */
  readonly said: (...operations: readonly string[]) => readonly Msg[];
  /** Replays all the messages. Resolves when the leader has processed and answered them. */
  readonly replay: (messages: readonly Msg[]) => Promise<void>;
}

async function recordAgents({ fleet }: Scene): Promise<Tape> {
  const nc: NatsConnection = await connect({ servers: server().url });
  stage.ending({ stop: () => nc.close() });
  const all: Msg[] = [];
  nc.subscribe(`conclave.${fleet}.agent.>`, { callback: (_, message) => all.push(message) });
  await nc.flush();
  const verbOf = ({ subject }: Msg): string => subject.split('.')[3] ?? '';
  return {
    said: (...operations) => all.filter((message) => operations.includes(verbOf(message))),
    replay: async (messages) => {
      for (const { subject, data, headers, reply } of messages) {
        const more = headers === undefined ? {} : { headers };
        if (reply === undefined || reply === '') nc.publish(subject, data, more);
        else await nc.request(subject, data, { timeout: PATIENCE_MS, ...more });
      }
      await nc.request(`conclave.${fleet}.api.status`, '{}', { timeout: PATIENCE_MS });
    },
  };
}

test('replayed ballots, reports, heartbeats and candidacies are ignored after elections and deaths', async () => {
  const scene = await stage.scene(server().url, {
    ...noHeartbeatTimeout,
    ...noAppendTimeout,
  });
  const { client } = scene;
  const agents = new Map(
    [
      await scene.start({ id: 'first', priority: 3 }),
      ...(await Promise.all(['second', 'third'].map((id) => scene.start({ id })))),
    ].map((agent) => [agent.id, agent]),
  );
  const tape = await recordAgents(scene);
  const policy = { type: 'policy', people: ['ann', 'bob'], agents: true, quorum: 1, timeoutMs: 3_600_000 };
  const open = await client.openProposal(policy);
  await client.vote({ proposal: open, person: 'ann', decision: 'approve' });
  await until(async () => (await client.proposal(open)).ballots.length === 3);
  const handles = await echoes(client, 20);
  await Promise.all(handles.map((handle) => handle.outcome()));
  await until(() => tape.said('heartbeat').some(({ subject }) => subject.endsWith('.third')));
  await client.elect();
  await client.elect();
  // One dies, and one comes back as another process.
  agents.get('third')?.signal('SIGKILL');
  agents.get('second')?.signal('SIGKILL');
  await until(async () => (await client.agents({ state: 'dead' })).length === 2);
  const second = await scene.start({ id: 'second', handles: ['gated'] });
  const gate = newGate();
  const long = await client.submit({ ...gate.task, maxRetries: 0 });
  await long.assigned();
  const before = await client.proposal(open);
  const { term } = await client.status();

  const operations = ['ballot', 'report', 'heartbeat', 'election'];
  for (const verb of operations) expect(tape.said(verb).length, verb).toBeGreaterThan(0);
  const messages = [...tape.said(...operations)];
  await tape.replay([...messages, ...messages]);

  expect((await client.status()).term).toBe(term);
  expect((await client.agent('third')).state).toBe('dead');
  expect(await client.proposal(open)).toEqual(before);
  await client.vote({ proposal: open, person: 'bob', decision: 'approve' });
  const { approve, notVoted } = await client.decision(open);
  expect({ approve, notVoted }).toEqual({ approve: 3, notVoted: 0 });
  const cast: string[] = [];
  await verifyLedger({
    servers: server().url,
    fleet: scene.fleet,
    onEntry: ({ events }) => {
      for (const event of events) if (event.type === 'ballot.cast') cast.push(event.voter);
    },
  });
  expect(cast.sort()).toEqual(['ann', 'bob', 'first', 'second', 'third']);
  gate.openFor('second');
  const report = await expectEachOnce(scene, [...handles, long], server().url);
  expect(report.retries).toBe(0);
  expect(report.terms).toHaveLength(term);
  expect(second.aborted).toEqual([]);
});

test('late reports of a frozen agent are refused, and another agent completes each task once', async () => {
  const scene = await stage.scene(server().url, noAppendTimeout);
  const { client } = scene;
  const gate = newGate();
  const startsOf = (id: string): number => scene.starts.filter(({ agent }) => agent === id).length;
  await scene.start({ id: 'first', priority: 3, handles: ['echo'] });
  const second = await scene.start({ id: 'second', slots: 6, handles: ['gated'] });
  const handles = await client.submitMany(Array.from({ length: 6 }, () => gate.task));
  await until(() => startsOf('second') === handles.length);
  second.signal('SIGSTOP');
  await scene.start({ id: 'third', slots: 6, handles: ['gated'] });
  await until(() => startsOf('third') === handles.length);
  // Its handlers finish as it thaws, before it learns that their tasks were reassigned.
  gate.openFor('second');
  second.signal('SIGCONT');
  await until(async () => (await client.agent('second')).state === 'alive');
  gate.openFor('third');
  const outcomes = await Promise.all(handles.map((handle) => handle.outcome()));
  expect(outcomes.map(({ agent, attempt }) => [agent, attempt])).toEqual(handles.map(() => ['third', 2]));
  const report = await expectEachOnce(scene, handles, server().url);
  expect(report.reassigned).toBe(6);
  for (const { id } of handles) {
    const { attempts } = await client.task(id);
    expect(attempts.map(({ agent, end }) => `${agent} ${String(end)}`)).toEqual([
      'second lost',
      'third completed',
    ]);
  }
  expect(leadersOf(report)).toEqual(['1 first']);
});
