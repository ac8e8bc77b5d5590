/** Random machines with delays and reminders, fed from a stream through outages, go through the same states as live XState actors. */
import { expect, test } from 'vitest';
import { assign, createActor, createMachine, SimulatedClock } from 'xstate';
import { defineSource, DoNotRetry } from '../../src/index.ts';
import { defineMachine } from '../../src/machines/index.ts';
import { silentLog as log } from '../../src/runtime/messaging/log.ts';
import { SeededRandom, simulateFleet } from '../../src/simulation/index.ts';
import { range } from './support/source-site.ts';

const TICK_MS = 10_000;
const TICKS = 40;
const EVENTS = ['a', 'b', 'c'];
const NAMES = ['p', 'q', 'r', 's'];
const padding = 'x'.repeat(30_000);

/**
 * Messages come on whole ticks. A delay ends 2 s after one, and leads to a later state, so a chain of delays never ends on a tick and never
 * repeats.
 */
function randomMachine(below, isBroken = () => false) {
  const count = 3 + below(3);
  const stateOf = (n) => ({
    entry: assign({ trail: ({ context }) => [...context.trail, n] }),
    on: Object.fromEntries(
      EVENTS.filter(() => below(4) > 0).map((type) => [type, { target: `s${below(count)}`, reenter: true }]),
    ),
    ...(n < count - 1 && { after: { [below(4) * TICK_MS + 2_000]: `s${n + 1 + below(count - n - 1)}` } }),
  });
  const states = Object.fromEntries(range(0, count - 1).map((n) => [`s${n}`, stateOf(n)]));
  const poison = () => {
    if (isBroken()) throw new DoNotRetry('a bug');
  };
  return createMachine({
    context: { trail: [] },
    initial: 's0',
    states,
    on: { poison: { actions: poison } },
  });
}

const seeds = [5, ...range(6, 5 + Number(process.env['SEEDS'] ?? 0))];

test.each(seeds)('each instance goes through the states of a live actor (seed %i)', async (seed) => {
  const dice = (random) => (count) => Math.floor(random.next() * count);
  const below = dice(new SeededRandom(seed + 1_000));
  let isBroken = false;
  const device = defineMachine(
    'device',
    randomMachine(dice(new SeededRandom(seed)), () => isBroken),
  );
  const source = defineSource('devices', {
    stream: 'DEVICES',
    subjects: NAMES,
    route: ({ subject, json }) => ({ to: { type: device, name: subject, orStart: {} }, message: json() }),
  });
  const sim = simulateFleet({ seed });
  const [clock, logic, live] = [new SimulatedClock(), randomMachine(dice(new SeededRandom(seed))), new Map()];
  const publish = (name, event) => {
    sim.stream('DEVICES').publish(name, event);
    live.getOrInsertComputed(name, () => createActor(logic, { clock }).start()).send(event);
  };
  const handlers = { reader: source.handle(), worker: device.handle() };
  const join = (id) => sim.joinFleet({ id, electable: false, tasks: [handlers[id]], log });
  for (const id of ['ada', 'bob']) await sim.joinFleet({ id, log });
  for (const id of ['reader', 'worker']) await join(id);
  sim.stream('DEVICES');
  const fleet = await sim.connectFleet({ log });
  await sim.pass(5_000);

  const [victim, failsAt] = [NAMES[below(NAMES.length)], 2 + below(10)];
  for (const tick of range(0, TICKS + 20))
    sim.world.after(tick * TICK_MS, () => {
      for (let second = 0; tick > 0 && second < TICK_MS / 1_000; second += 1) clock.increment(1_000);
      if (tick > TICKS) return;
      if (tick === failsAt) {
        isBroken = true;
        publish(victim, { type: 'poison' });
        for (const _ of range(1, 190)) publish(victim, { type: 'filler', padding });
      }
      for (const name of NAMES)
        if (tick === 0 ? name === 'p' : below(3) === 0) publish(name, { type: EVENTS[below(EVENTS.length)] });
      if (below(2) === 0) sim.stream('DEVICES').publish('other', {});
    });
  const endsAt = sim.world.now + TICKS * TICK_MS;
  await sim.pass(3_000);
  // Each is due 5 s after a tick, where no delay ends.
  const pick = dice(new SeededRandom(seed + 2_000));
  for (let tick = 1 + pick(8); tick < TICKS; tick += 1 + pick(8)) {
    const [event, dueMs] = [{ type: EVENTS[pick(EVENTS.length)] }, tick * TICK_MS + 5_000];
    clock.setTimeout(() => live.get('p').send(event), dueMs);
    await fleet.named(device, 'p').send(event, { delayMs: dueMs - 3_000 });
  }
  const away = (id, stop) => async (ms) => {
    await stop(id);
    await sim.pass(ms);
    await join(id);
  };
  const [leave, crash] = [(id) => sim.agentOf(id).leave(), (id) => sim.hostOf(id).crash()];
  const outages = [
    ...['reader', 'worker'].flatMap((id) => [away(id, leave), away(id, crash)]),
    async (ms) => {
      await fleet.pause('type:devices');
      await sim.pass(ms);
      await fleet.resume('type:devices');
    },
    async (ms) => {
      const { leader: id } = await fleet.status();
      crash(id);
      await sim.pass(ms);
      await sim.joinFleet({ id, log });
    },
  ];
  while (sim.world.now < endsAt) {
    await outages[below(outages.length)](15_000 + below(60_000));
    await sim.pass(below(20_000));
  }
  await sim.pass(30_000);
  expect((await fleet.status()).sources[0]).toMatchObject({
    lag: 0,
    passed: [{ recipient: `device ${victim}` }],
  });
  isBroken = false;
  await fleet.retry((await fleet.tasks({ status: 'failed' })).tasks[0].id);
  await sim.pass(20 * TICK_MS);

  for (const [name, actor] of live)
    expect([name, (await fleet.named(device, name).snapshot()).context]).toEqual([
      name,
      actor.getSnapshot().context,
    ]);
  expect(sim.report().problems).toEqual([]);
});
