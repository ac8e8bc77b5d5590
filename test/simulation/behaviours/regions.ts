/** The `heartbeat` and `voting` regions of the agent chart, observed on the wire. */
import { problem } from '../../../src/domain/base/errors.ts';
import type { AgentId, ProposalId } from '../../../src/domain/base/ids.ts';
import type { VoteHandler } from '../../../src/runtime/agent/vote-handler.ts';
import { decode } from '../../../src/wire/encoding/codec.ts';
import type { ChartsMessage } from '../../../src/wire/views/protocol-charts.ts';
import type { Heartbeat } from '../../../src/wire/messages/heartbeats.ts';
import { subjectsOf } from '../../../src/wire/subjects.ts';
import { expectThat, play, type Behaviours, type Stage } from './stage.ts';

const subjects = subjectsOf('default');

/** Collects the agent's heartbeats from now on. */
function heartbeatsOf(stage: Stage, id: string): Heartbeat[] {
  const heartbeats: Heartbeat[] = [];
  const { bus } = stage.world.host('observer').ports('default');
  bus.subscribe(subjects.agent('heartbeat', id as AgentId), ({ data, headers }) => {
    heartbeats.push(decode(data, headers) as Heartbeat);
  });
  return heartbeats;
}

async function nextHeartbeat(
  stage: Stage,
  heartbeats: readonly Heartbeat[],
  withinMs: number,
): Promise<void> {
  const before = heartbeats.length;
  await stage.until('a heartbeat arrives', () => heartbeats.length > before, withinMs);
}

/** The leader `a` and the worker `w`. Returns the worker's heartbeats, just after a scheduled one. */
async function withWorker(stage: Stage, vote?: VoteHandler): Promise<Heartbeat[]> {
  const heartbeats = heartbeatsOf(stage, 'w');
  stage.join({ a: {}, w: { electable: false, ...(vote === undefined ? {} : { vote }) } });
  await stage.stand({ a: 'alive', w: 'alive' });
  await stage.run(100);
  await nextHeartbeat(stage, heartbeats, 1_100);
  return heartbeats;
}

/** Approves after the milliseconds in the proposal's data. */
function slowVote(stage: Stage): VoteHandler {
  const { clock } = stage.world.host('w').ports('default');
  return ({ data }) =>
    new Promise((resolve) => {
      clock.setTimeout(() => resolve('approve'), data as number);
    });
}

async function propose(stage: Stage, decideMs: number): Promise<() => boolean> {
  const id = await stage.ask(stage.client.openProposal({ type: 'policy', data: decideMs }));
  return () => stage.ledger.proposals.get(id as ProposalId)?.ballots.has('w') === true;
}

async function expectVoting(stage: Stage, expected: string): Promise<void> {
  const { bus } = stage.world.host('observer').ports('default');
  const request = { subject: subjects.charts('w' as AgentId), data: new Uint8Array(), timeoutMs: 1_000 };
  const { charts } = await stage.ask(
    new Promise<ChartsMessage>((resolve) => {
      bus.request(request, (outcome) => {
        resolve(
          outcome.kind === 'reply'
            ? (decode(outcome.data, outcome.headers) as ChartsMessage)
            : { charts: [] },
        );
      });
    }),
  );
  const state = charts[0]?.regions?.find(({ name }) => name === 'voting')?.state;
  expectThat(state === `voting.${expected}`, `w is in voting.${expected}, not ${String(state)}`);
}

export const regions: Behaviours = {
  'a standby sends heartbeats before it has joined': play({}, async (stage) => {
    const heartbeats = heartbeatsOf(stage, 'a');
    stage.join({ a: {} });
    await stage.stand({ a: 'alive' });
    expectThat(heartbeats[0]?.term === 0, 'the first heartbeat precedes the first term');
  }),

  'a new leader sends a heartbeat immediately': play({}, async (stage) => {
    const heartbeats = heartbeatsOf(stage, 'b');
    stage.join({ a: { priority: 1 }, b: {} });
    await stage.led('a');
    await stage.run(3_000);
    await nextHeartbeat(stage, heartbeats, 1_100);
    stage.node('a').leave();
    await stage.led('b');
    await stage.until('b announces its term', () => heartbeats.at(-1)?.term === stage.ledger.term, 20);
    await stage.ends('a', null);
  }),

  'a changed profile is announced immediately, and changed health after a gap': play({}, async (stage) => {
    const heartbeats = await withWorker(stage);
    const node = stage.node('w');
    node.update({ priority: 7 });
    await stage.until('the priority is announced', () => heartbeats.at(-1)?.priority === 7, 100);
    node.condition.health = 0.5;
    node.worker.heartbeatTimer.soon();
    await stage.run(100);
    expectThat(heartbeats.at(-1)?.health === 1, 'the health waits for the gap');
    await stage.until('the health is announced', () => heartbeats.at(-1)?.health === 0.5, 250);
  }),

  'a heartbeat that announces a shorter interval is followed within it': play({}, async (stage) => {
    const heartbeats = await withWorker(stage);
    const { heartbeatTimer } = stage.node('w').worker;
    heartbeatTimer.tell(10_000);
    heartbeatTimer.restart();
    heartbeatTimer.tell(1_000);
    heartbeatTimer.now();
    await stage.run(50);
    await nextHeartbeat(stage, heartbeats, 1_100);
  }),

  'a leader that has left sends no heartbeats while its handover is stalled': play({}, async (stage) => {
    await withWorker(stage);
    const heartbeats = heartbeatsOf(stage, 'a');
    await nextHeartbeat(stage, heartbeats, 1_100);
    await stage.run(800);
    stage.world.setFaults({ appendLost: 1 });
    stage.node('a').worker.expel(problem('REMOVED', 'removed'));
    await stage.ends('a', 'REMOVED');
    expectThat(!heartbeats.some(({ state }) => state === 'left'), 'no heartbeat follows the end');
  }),

  'a slow vote does not delay another': play({}, async (stage) => {
    await withWorker(stage, slowVote(stage));
    await expectVoting(stage, 'idle');
    const [slow, quick] = [await propose(stage, 2_000), await propose(stage, 0)];
    await stage.until('the quick ballot is counted', quick, 200);
    await stage.run(50);
    await expectVoting(stage, 'deciding');
    await stage.until('the slow ballot is counted', slow, 2_000);
    await stage.run(50);
    await expectVoting(stage, 'idle');
  }),

  'a voter is idle once its vote has closed': play({}, async (stage) => {
    await withWorker(stage, () => new Promise(() => undefined));
    await stage.ask(stage.client.openProposal({ type: 'x', timeoutMs: 1_000 }));
    await stage.run(100);
    await expectVoting(stage, 'deciding');
    await stage.run(1_000);
    await expectVoting(stage, 'idle');
  }),

  'ballots that are lost are sent again': play({}, async (stage) => {
    await withWorker(stage, slowVote(stage));
    const [first, second] = [await propose(stage, 100), await propose(stage, 200)];
    await stage.run(20);
    stage.world.setFaults({ drop: 1 });
    await stage.run(250);
    stage.world.setFaults({ drop: 0 });
    await expectVoting(stage, 'casting');
    await stage.until('both ballots are counted', () => first() && second(), 3_000);
    await stage.run(500);
    await expectVoting(stage, 'idle');
  }),

  'a ballot waits for a leader': play({}, async (stage) => {
    await withWorker(stage, slowVote(stage));
    const isCounted = await propose(stage, 100);
    await stage.run(20);
    stage.fleet.kill('a');
    await stage.run(200);
    await expectVoting(stage, 'retrying');
    stage.fleet.revive('a');
    await stage.until('the ballot is counted', isCounted);
    await stage.run(1_000);
    await expectVoting(stage, 'idle');
  }),
};
