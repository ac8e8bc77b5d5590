/** Who leads, and how it changes. */
import type { Candidate } from '../../../src/domain/base/events.ts';
import type { AgentId } from '../../../src/domain/base/ids.ts';
import { expectThat, play, type Behaviours } from './stage.ts';
import { WirePeer } from './wire-peer.ts';

const abc = { a: { priority: 0 }, b: { priority: 2 }, c: { priority: 1 } };

const CLAIM_WINDOW_MS = 1_000;

/** Standbys probe so rarely that they learn of a new leader from the ledger. */
const seldom = { probeIntervalMs: 5_000, leaderSilenceMs: 10_000 };

/** Ranks four absent rivals ahead of a high-scoring agent, so that it campaigns late although it would win. */
function lateBest(candidates: readonly Candidate[]): readonly Candidate[] {
  const isBest = candidates.some(({ score }) => score > 2);
  const absent = ['w', 'x', 'y', 'z'].map((id) => ({ id: id as AgentId, score: 9 }));
  return isBest ? [...absent, ...candidates] : candidates;
}

export const elections: Behaviours = {
  'the agent with the best score leads unchallenged': play({}, async (stage) => {
    stage.join(abc);
    await stage.led('b', 3_000);
    await stage.stand({ a: 'alive', b: 'alive', c: 'alive' });
    await stage.run(6_000);
    expectThat(stage.ledger.term === 1 && stage.ledger.leader?.id === 'b', 'b leads on in term 1');
  }),

  'among equal scores the smallest id leads': play({}, async (stage) => {
    stage.join({ c: {}, b: {}, a: {} });
    await stage.led('a', 3_000);
  }),

  'after a leader is killed, the known best agent claims at once': play({}, async (stage) => {
    stage.join(abc);
    await stage.led('b');
    await stage.run(4_000);
    stage.fleet.kill('b');
    await stage.led('c', 1_000);
    const { lastElection } = stage.ledger;
    expectThat(lastElection !== null && lastElection.durationMs < 50, 'c claims without waiting for answers');
    await stage.run(6_000);
    expectThat(stage.ledger.term === 2, 'one election');
  }),

  'a weaker candidate waits for a better agent that is not ready yet': play(
    { rank: lateBest, settings: { standbysMax: 3 } },
    async (stage) => {
      stage.join({ a: { priority: 9 } });
      await stage.led('a');
      stage.join({ b: { priority: 1.5 }, c: { priority: 1 }, d: {} });
      await stage.stand({ b: 'alive', c: 'alive', d: 'alive' });
      stage.node('b').condition.health = 0;
      await stage.run(1_500);
      // While d is silent, no agent can know that it is the best.
      stage.world.host('d').pause();
      await stage.run(2_500);
      // b is now better than c, but no other agent knows yet.
      stage.node('b').worker.heartbeatTimer.restart();
      await stage.run(10);
      stage.node('b').condition.health = 1;
      stage.fleet.kill('a');
      await stage.until('another leads', () => stage.ledger.term === 2);
      expectThat(stage.ledger.leader?.id === 'b', 'c did not claim first');
      stage.world.host('d').resume();
    },
  ),

  'a better candidate that answers but does not claim is ignored': play({}, async (stage) => {
    const stranger = new WirePeer(stage, 'z');
    let answeredAt = Infinity;
    stranger.listen((from, said) => {
      if (said.kind !== 'candidacy') return;
      answeredAt = Math.min(answeredAt, stage.world.now);
      stranger.answer(from, said.term);
    });
    stage.join({ a: {} });
    await stage.led('a', 5_000);
    expectThat(stage.world.now - answeredAt > CLAIM_WINDOW_MS, 'a waited for it');
  }),

  'a better candidate that announces itself but does not claim is ignored, and not told to wait': play(
    {},
    async (stage) => {
      const stranger = new WirePeer(stage, 'z');
      let stoodAt = Infinity;
      stranger.listen((_, said) => {
        if (said.kind !== 'candidacy') return;
        stoodAt = Math.min(stoodAt, stage.world.now);
        stranger.stand(said.term);
      });
      stage.join({ a: {} });
      await stage.led('a', 5_000);
      expectThat(stage.world.now - stoodAt > CLAIM_WINDOW_MS, 'a waited for it');
      expectThat(!stranger.heard.some(({ said }) => said.kind === 'answer'), 'only better ones answer');
    },
  ),

  'a candidate is told about the current leader': play({}, async (stage) => {
    stage.join({ a: {} });
    await stage.led('a');
    await stage.run(500);
    const stranger = new WirePeer(stage, 'z');
    stranger.listen();
    stranger.stand(1);
    await stage.run(200);
    expectThat(
      stranger.heard.some(({ from, said }) => from === 'a' && said.kind === 'victory'),
      'a says that it leads',
    );
    expectThat(stage.ledger.term === 1, 'and leads on');
  }),

  'a leader that answers again in time stays, and an agent that deferred is a candidate next time': play(
    { settings: { standbysMax: 3 } },
    async (stage) => {
      stage.join({ a: { priority: 9 }, b: { priority: 2 }, c: { priority: 1 }, d: { priority: 3 } });
      await stage.led('a');
      await stage.run(4_000);
      // While d is silent, no agent can know that it is the best.
      stage.world.host('d').pause();
      await stage.run(2_000);
      stage.world.host('a').pause();
      await stage.until(
        'b stands',
        () => stage.node('b').elector?.states.election === 'campaigning.standing',
      );
      await stage.until('c defers', () => stage.node('c').elector?.states.election === 'deferring');
      stage.world.host('a').resume();
      stage.world.host('d').resume();
      // Sooner than it would have given up on b.
      await stage.until('c follows', () => stage.node('c').elector?.states.election === 'follower', 500);
      await stage.run(3_000);
      expectThat(stage.ledger.term === 1, 'a leads on');
      for (const id of ['a', 'b', 'd']) stage.fleet.kill(id);
      await stage.led('c', 5_000);
    },
  ),

  'an agent that deferred to the new leader does not challenge it': play(
    { settings: seldom },
    async (stage) => {
      stage.join({ a: { priority: 9 }, b: { priority: 8 }, c: { priority: 1 } });
      await stage.led('a');
      await stage.stand({ a: 'alive', b: 'alive', c: 'alive' });
      // c notices the leader's death before the best agent in some rounds, and after it in others.
      for (const [round, leader] of ['a', 'b', 'a', 'b', 'a', 'b'].entries()) {
        await stage.run(2_500 + 60 * round);
        stage.fleet.kill(leader);
        await stage.led(leader === 'a' ? 'b' : 'a', 6_000);
        await stage.run(2_000);
        expectThat(stage.ledger.term === round + 2, 'nobody stands against it');
        stage.fleet.revive(leader);
        await stage.until('it is back', () => stage.node(leader).elector?.isStandby === true);
      }
    },
  ),

  'a better agent that arrives too late does not challenge the new leader': play(
    { settings: seldom, rank: lateBest },
    async (stage) => {
      stage.join({ a: { priority: 9 } });
      await stage.led('a');
      stage.join({ b: { priority: 1 }, c: { priority: 1.5 } });
      await stage.stand({ b: 'alive', c: 'alive' });
      stage.node('c').condition.health = 0;
      await stage.run(4_000);
      // c's next heartbeat is a second away, so no other agent knows yet that it is now better.
      stage.node('c').worker.heartbeatTimer.restart();
      await stage.run(10);
      stage.fleet.kill('a');
      stage.node('c').condition.health = 1;
      // A candidacy makes both probe the leader at the same moment.
      new WirePeer(stage, 'z').stand(1);
      await stage.led('b', 1_000);
      await stage.run(3_000);
      expectThat(stage.ledger.term === 2, 'b leads on');
    },
  ),

  'a trigger raises the term by one, and the best leads again': play({}, async (stage) => {
    stage.join(abc);
    await stage.led('b');
    await stage.run(4_000);
    for (const term of [2, 3]) {
      const outcome = await stage.ask(stage.client.elect());
      expectThat(outcome.leader === 'b' && outcome.term === term, `b leads in term ${term}`);
    }
    await stage.run(3_000);
    expectThat(stage.ledger.term === 3, 'and in no further one');
  }),
};
