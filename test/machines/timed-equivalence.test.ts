/** An instance does what a live actor does with the same events at the same times, also if they pile up while no agent is there. */
import { expect, test } from 'vitest';
import { createActor, createMachine, fromCallback, fromPromise } from 'xstate';
import { defineMachine } from '../../src/machines/index.ts';
import { SeededRandom } from '../../src/simulation/index.ts';
import { sample } from '../support/sample.ts';
import { note, withoutAgents } from './support/in-fleet.ts';

const SEEDS = sample({ large: 60, small: 12 });
/** An actor's task takes a few milliseconds more than a live actor, so cases in which two things happen closer than this are left out. */
const MARGIN_MS = 70;
const STATES = 5;

class Declined extends Error {
  readonly #status: number;
  constructor(status: number) {
    super('declined');
    this.#status = status;
  }
  get isTemporary() {
    return this.#status >= 500;
  }
}
class Expired extends Declined {}
const describeError = (error: any) =>
  error && [error instanceof Expired, error instanceof Declined, error.isTemporary];

interface World {
  sleep: (ms: number) => Promise<void>;
  /** The starts of promises and callbacks, and the cleanups of callbacks. */
  calls: string[];
}

/** Two regions. Only events lead back to a state, since a repeating timer skips ticks by design. */
function generate(seed: number, { sleep, calls }: World) {
  const random = new SeededRandom(seed);
  const duration = () => 100 + random.below(1_500);
  const region = (name: string) => {
    const states = Array.from({ length: STATES }, (_, i) => {
      const id = name + i;
      const to = (j: number) => ({
        target: name + j,
        reenter: true,
        actions: note(
          ({ event }) => `${id} ${event.type} ${event.output?.getTime()} ${describeError(event.error)}`,
        ),
      });
      const onwards = () => to(i + 1 + random.below(Math.min(2, STATES - 1 - i)));
      const state: any = { on: { [random.below(2) === 0 ? 'a' : 'b']: to(random.below(STATES)) } };
      if (i === STATES - 1) return [id, state];
      const [kind, ms, outcome] = [random.below(3), duration(), random.below(4)];
      // Unlike in XState, a promise that ignored its signal would delay the next one.
      const promise = fromPromise(async ({ signal }) => {
        calls.push(`promise ${id}`);
        await Promise.race([sleep(ms), new Promise((resolve) => signal.addEventListener('abort', resolve))]);
        if (outcome < 2) throw outcome === 0 ? new Declined(503) : new Expired(402);
        return new Date(ms);
      });
      const callback = fromCallback(({ sendBack }) => {
        calls.push(`subscribe ${id}`);
        void sleep(ms).then(() => sendBack({ type: `heard ${id}` }));
        return () => calls.push(`unsubscribe ${id}`);
      });
      if (kind === 0 || random.below(2) === 0) state.after = { [duration()]: onwards() };
      if (kind === 1) state.invoke = { src: promise, onDone: onwards(), onError: onwards() };
      if (kind === 2) [state.invoke, state.on[`heard ${id}`]] = [{ src: callback }, onwards()];
      return [id, state];
    });
    return { initial: `${name}0`, states: Object.fromEntries(states) };
  };
  const machine = createMachine({
    context: { notes: [] },
    initial: 'open',
    states: {
      open: { type: 'parallel', states: { x: region('x'), y: region('y') }, on: { finish: 'done' } },
      done: {},
    },
  } as any);
  const events = [...Array.from({ length: 5 }, () => (random.below(2) === 0 ? 'a' : 'b')), 'finish'];
  return { machine, script: events.flatMap((type) => [duration(), type]) };
}

/** Null if two things happen too close together. */
async function runLive(seed: number) {
  let now = 0;
  const timers = new Set<{ at: number; fire: () => void }>();
  const times: number[] = [];
  const setTimeout = (fire: () => void, ms: number) => {
    const timer = { at: now + ms, fire };
    times.push(timer.at);
    timers.add(timer);
    return timer;
  };
  const calls: string[] = [];
  const { machine, script } = generate(seed, {
    calls,
    sleep: (ms) => new Promise((resolve) => setTimeout(resolve, ms)),
  });
  const actor = createActor(machine, {
    clock: { setTimeout, clearTimeout: (timer) => timers.delete(timer) },
  }).start();
  let at = 0;
  for (const each of script)
    if (typeof each === 'number') at += each;
    else setTimeout(() => actor.send({ type: each }), at);
  while (timers.size > 0) {
    const next = [...timers].reduce((a, b) => (b.at < a.at ? b : a));
    timers.delete(next);
    now = next.at;
    next.fire();
    await new Promise(setImmediate);
  }
  const isClose = times.sort((a, b) => a - b).some((time, i) => i > 0 && time - times[i - 1]! < MARGIN_MS);
  return isClose ? null : { notes: actor.getSnapshot().context.notes as string[], calls, script };
}

test.each(['present', 'away', 'paused halfway'])(
  'generated machines match XState while the agents are %s',
  async (agents) => {
    const seen: string[] = [];
    for (let seed = 1, compared = 0; compared < SEEDS; seed += 1) {
      const live = await runLive(seed);
      if (live === null) continue;
      const calls: string[] = [];
      const { play, join, state, fleet } = await withoutAgents(
        (sleep) => defineMachine('thing', generate(seed, { sleep, calls }).machine),
        { seed },
      );
      const joinBoth = () => Promise.all([join('ada'), join('bob', { slots: 4 })]);
      if (agents !== 'away') await joinBoth();
      await play('start', ...live.script.slice(0, 3));
      if (agents === 'paused halfway') await fleet.pause('type:thing');
      await play(...live.script.slice(3), 500);
      if (agents === 'away') await joinBoth();
      if (agents === 'paused halfway') await fleet.resume('type:thing');
      await play(11_000);
      expect(await state(), `seed ${seed}`).toEqual({ value: 'done', notes: live.notes, unread: 0 });
      for (const region of [' x', ' y']) {
        const isOfRegion = (call: string) => call.includes(region);
        expect(calls.filter(isOfRegion), `seed ${seed}`).toEqual(live.calls.filter(isOfRegion));
      }
      seen.push(...live.notes);
      compared += 1;
    }
    for (const kind of ['xstate.after', 'xstate.done', 'heard', 'true,true,false', 'false,true,true'])
      expect(seen.join()).toContain(kind);
  },
);
