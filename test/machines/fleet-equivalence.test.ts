/** Generated machines in a simulated fleet go through the states of a live XState actor, while agents and leaders are killed. */
import { expect, test } from 'vitest';
import { assign, createMachine } from 'xstate';
import { DoNotRetry } from '../../src/index.ts';
import { defineMachine, fromTask } from '../../src/machines/index.ts';
import type { StoredMachine } from '../../src/machines/stored.ts';
import { SeededRandom, simulateFleet } from '../../src/simulation/index.ts';
import { cachesFor, padded } from '../support/caches.ts';
import { sample } from '../support/sample.ts';
import { generateMachine, outsideEvents } from './support/generator.ts';
import { LiveActor } from './support/live-actor.ts';

const SEEDS = Array.from({ length: sample({ large: 6, small: 3 }) }, (_, i) => i + 1);
/** Longer than a fail-over and the detection of a death. Every delay is longer still. */
const RECOVERY_MS = 30_000;

/** Ends when the test tells it to. */
const job = defineMachine(
  'job',
  createMachine({
    initial: 'running',
    states: {
      running: {
        on: {
          end: {
            target: 'done',
            actions: assign(({ event }) => {
              if (event['result'] === null) throw new DoNotRetry('broken');
              return { result: event['result'] };
            }),
          },
        },
      },
      done: { type: 'final' },
    },
    output: ({ context }) => context['result'],
  }),
);

test.each(SEEDS)('seed %i', async (seed) => {
  const random = new SeededRandom(seed);
  const build = padded(
    generateMachine(random, () => 2 * RECOVERY_MS + random.below(60_000)),
    cachesFor(seed),
  );
  const thing = defineMachine('thing', build(fromTask('job')));
  const { joinFleet, connectFleet, hostOf, pass, report, world } = simulateFleet({ seed });
  const join = (id: string) => joinFleet({ id, tasks: [thing.handle(), job.handle()] });
  const agents = ['a0', 'a1'];
  for (const id of agents) await join(id);
  const fleet = await connectFleet({ timeoutMs: 2 * RECOVERY_MS });
  const { id } = await fleet.submit(thing);
  let joined = agents.length;

  /** Kills the leader or the other agent, a moment after something has woken the instance. */
  const sometimesKill = async (leader: string | null) => {
    if (random.below(2) === 0) return;
    await pass(random.next() * 8);
    const i = random.below(3) > 0 ? Math.max(0, agents.indexOf(leader ?? '')) : random.below(2);
    hostOf(agents[i]!).crash({ losesBytes: true });
    agents[i] = `a${joined++}`;
    await join(agents[i]);
  };
  /** Waits until the instance has taken every message and every timer that is due. */
  const atRest = async () => {
    for (;;) {
      const { status, saved, messages, children } = await fleet.workflow(id);
      if (status === 'failed') await fleet.handle(id).result();
      const stored = saved[0]?.value as StoredMachine;
      // A child on a killed agent is `cancelling` until that death is noticed.
      const open = children.filter(
        (child) => !['completed', 'failed', 'cancelled', 'cancelling'].includes(child.status),
      );
      const isQuiet = status === 'suspended' && messages.length === 0;
      if (status === 'completed' || isQuiet) return { stored, open };
      await pass(250);
    }
  };

  const first = await atRest();
  // The live actor's clock stands at 0, so the time of each of its timers is its delay.
  const live = new LiveActor(build);
  /** The ledger time of each live timer, taken from the instance once it has been checked. */
  const deadlines = new Map<object, number>();
  const ledgerNow = () => world.now + offset;
  const offset = (await fleet.workflow(id)).saved[0]!.at - world.now;
  let since = ledgerNow() - RECOVERY_MS;
  let { stored, open } = first;
  for (let round = 0; round < 12; round += 1) {
    const { status, value, context } = stored.snapshot;
    expect({ status, value, context }, `round ${round}`).toEqual(live.state());
    if (!live.isActive) break;
    const inputs = new Map<string, string>();
    for (const child of open) inputs.set((await fleet.task(child.id)).payload as string, child.id);
    expect([...inputs.keys()].sort()).toEqual([...live.children.keys()].sort());
    expect(stored.timers).toHaveLength(live.timers.length);
    for (const [i, timer] of live.timers.entries()) {
      const { at } = stored.timers[i]!;
      if (deadlines.has(timer)) expect(at).toBe(deadlines.get(timer));
      else expect(Math.abs(at - timer.at - since)).toBeLessThan(2 * RECOVERY_MS);
      deadlines.set(timer, at);
    }

    const { leader } = await fleet.status();
    const [next] = [...live.timers].sort((a, b) => deadlines.get(a)! - deadlines.get(b)!);
    const dueInMs = next === undefined ? Infinity : deadlines.get(next)! - ledgerNow();
    if (next !== undefined && (dueInMs < RECOVERY_MS || random.below(4) === 0)) {
      await pass(Math.max(0, dueInMs));
      since = ledgerNow();
      await sometimesKill(leader);
      do {
        await pass(250);
        ({ stored, open } = await atRest());
      } while (stored.timers.some(({ at }) => at <= deadlines.get(next)!));
      // Timers that came due during a fail-over have fired too.
      const until = Math.min(ledgerNow() + 1_000, ...stored.timers.map(({ at }) => at - 1));
      for (const timer of [...live.timers].sort((a, b) => deadlines.get(a)! - deadlines.get(b)!))
        if (deadlines.get(timer)! <= until) live.fire(timer);
      continue;
    }
    since = ledgerNow();
    const [input, child] = [...inputs][random.below(3 * inputs.size + 1)] ?? [];
    if (input === undefined) {
      const event = { type: outsideEvents[random.below(4)]!, n: round };
      live.send(event);
      await fleet.send(id, event);
      await sometimesKill(leader);
    } else {
      const result = random.below(3) === 0 ? null : round;
      live.endChild(input, result);
      await fleet.send(child!, { type: 'end', result });
      await sometimesKill(leader);
      await fleet.handle(child!).outcome();
    }
    ({ stored, open } = await atRest());
  }
  expect(report().problems).toEqual([]);
});
