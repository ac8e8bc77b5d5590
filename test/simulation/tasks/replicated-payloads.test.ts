/** The leader omits long payloads from assignments to agents whose replica has them. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { LocalBus } from '../../../src/runtime/messaging/local-bus.ts';
import type { FleetState } from '../../../src/domain/base/state.ts';
import { Inbox } from '../../../src/runtime/agent/inbox.ts';
import { Dispatch } from '../../../src/runtime/leader/dispatch/dispatch.ts';
import { silentLog } from '../../../src/runtime/messaging/log.ts';
import { Rejections } from '../../../src/runtime/messaging/rejections.ts';
import { simulateFleet } from '../../../src/simulation/index.ts';
import { decode } from '../../../src/wire/encoding/codec.ts';
import type { WorkMessage } from '../../../src/wire/messages/work.ts';
import { subjectsOf } from '../../../src/wire/subjects.ts';
import { agent, Harness, life } from '../../unit/support/harness.ts';
import { portsOf, worldOf } from '../support/bus-fixture.ts';

const subjects = subjectsOf('f');
const long = (mark: number): string => JSON.stringify(`${mark}`.padEnd(3_000, 'é'));
const none = (): void => undefined;

/** A leader's dispatch and an agent's inbox. The test decides what the agent's replica holds. */
function stage() {
  const world = worldOf();
  const fleet = new Harness();
  fleet.join('a', { slots: 10, encoding: 'columns' });
  const { state, settings } = fleet;
  const { term } = state;
  const dependencies = (host: string) => {
    const ports = portsOf(world, host);
    return { ...ports, subjects, log: silentLog, rejections: new Rejections(ports.clock, silentLog) };
  };
  const liveness = { answered: none, unanswered: none, unreachable: none };
  const leader = { ...dependencies('leader'), serverOf: () => null };
  const dispatch = new Dispatch({ ...leader, settings, state, term, liveness, onHigherTerm: none });
  const agentHas: { replica: Pick<FleetState, 'term' | 'tasks'> | null } = { replica: state };
  const taken: unknown[] = [];
  const inbox = new Inbox({
    ...dependencies('a'),
    id: agent('a'),
    incarnation: life('a-1'),
    standing: () => ({ isLeading: false, sequence: 0, replica: agentHas.replica }),
    term: () => term,
    onTerm: none,
    assignedWork: {
      askAgain: none,
      take: ({ assign }) => void taken.push(...assign.map((each) => each.payload)),
    },
  });
  inbox.open('member');
  const sent: string[] = [];
  portsOf(world, 'spy').bus.subscribe(subjects.inbox(agent('a')), ({ data, headers }) => {
    for (const { payload } of (decode(data, headers) as WorkMessage).assign)
      sent.push(payload === null ? 'omitted' : 'full');
  });
  const assign = async (payload: string): Promise<void> => {
    const id = fleet.submit({ payload });
    fleet.assign(id, 'a');
    dispatch.observe({ type: 'task.assigned', id, agent: agent('a'), attempt: 1 });
    dispatch.flush();
    await world.advance(100);
  };
  return { fleet, agentHas, inbox, sent, taken, assign };
}

test('long payloads are omitted once the agent has had one in its replica, and short ones never', async () => {
  const { sent, taken, assign } = stage();
  const payloads = [long(1), long(2), '"short"', long(3)];
  for (const payload of payloads) await assign(payload);
  expect(sent).toEqual(['full', 'omitted', 'full', 'omitted']);
  expect(taken).toEqual(payloads);
});

test('an agent whose replica lags takes nothing, and is sent the payload at once', async () => {
  const { fleet, agentHas, sent, taken, assign } = stage();
  await assign(long(1));
  agentHas.replica = { term: fleet.state.term, tasks: new Harness().state.tasks };
  await assign(long(2));
  await assign(long(3));
  agentHas.replica = fleet.state;
  await assign(long(4));
  await assign(long(5));
  expect(sent).toEqual(['full', 'omitted', 'full', 'full', 'full', 'omitted']);
  expect(taken).toEqual([1, 2, 3, 4, 5].map(long));
});

test('a payload is not taken from the state of another term', async () => {
  const { fleet, agentHas, sent, assign } = stage();
  await assign(long(1));
  agentHas.replica = { term: fleet.state.term - 1, tasks: fleet.state.tasks };
  await assign(long(2));
  expect(sent).toEqual(['full', 'omitted', 'full']);
});

test('a new process under the same id gets its payloads in full', async () => {
  const { fleet, inbox, sent, assign } = stage();
  await assign(long(1));
  inbox.close();
  Object.assign(fleet.state.members.get(agent('a')) ?? {}, { incarnation: life('a-2') });
  await assign(long(2));
  expect(sent).toEqual(['full', 'full']);
});

test('in a fleet, only the agent without a replica keeps getting long payloads', async () => {
  const simulation = simulateFleet({ seed: 1 });
  const tasks = { echo: ({ payload }: { payload: unknown }) => payload };
  const { fleet } = await simulation.joinFleet({ id: 'leader', tasks });
  await simulation.joinFleet({ id: 'standby', tasks });
  await simulation.joinFleet({ id: 'worker', tasks, electable: false });
  await simulation.pass(3_000);
  const full = new Map<string, number>();
  // The broker does not see the leader's work for itself.
  const sent = vi.spyOn(LocalBus.prototype, 'request');
  onTestFinished(() => sent.mockRestore());
  for (let i = 0; i < 30; i += 1) {
    const payload = { text: long(i) };
    expect(await (await fleet.submit({ type: 'echo', payload })).result()).toEqual(payload);
  }
  for (const [{ subject, data }] of sent.mock.calls) {
    const [, id] = subject.split('.inbox.');
    if (id !== undefined && data.length > 3_000) full.set(id, (full.get(id) ?? 0) + 1);
  }
  expect(full.get('leader')).toBe(1);
  expect(full.get('worker')).toBe(10);
});
