/** Generates statecharts with nested, parallel, history and final states, delays, raised events, and invoked and spawned actors. */
import {
  assign,
  cancel,
  createMachine,
  emit,
  enqueueActions,
  raise,
  sendTo,
  spawnChild,
  stopChild,
} from 'xstate';
import type { SeededRandom } from '../../../src/simulation/index.ts';

export const outsideEvents = ['a', 'b', 'c', 'd'];
/** The id of an actor that was spawned without one, which differs between processes. */
export const generatedId = /x:.*/;

/** Returns a function that builds the same machine around any logic for its actor `job`. `delayOf` draws a delay. */
export function generateMachine(random: SeededRandom, delayOf: () => number) {
  const { config, delays } = generateConfig(random, delayOf);
  return (job: any) => createMachine(config, { actors: { job }, delays });
}

/**
 * A machine's configuration, with the parts from which a caller can add to it. Every action folds its name into `context.hash`, so
 * equal contexts mean the same actions in the same order.
 */
export function generateConfig(random: SeededRandom, delayOf: () => number, depthMax = 3) {
  const below = (count: number) => Math.floor(random.next() * count);
  const chance = (share: number) => random.next() < share;
  const pick = <T>(list: readonly T[]) => list[below(list.length)]!;
  const nodes: { id: string; config: any }[] = [];
  const targets: string[] = [];

  function grow(id: string, depth: number, mayBeFinal: boolean): any {
    const config: any = { id };
    nodes.push({ id, config });
    if (depth > 0) targets.push(`#${id}`);
    if (depth > 0 && (depth === depthMax || chance(0.25 * depth + 0.1))) {
      if (mayBeFinal && chance(depth === 1 ? 0.1 : 0.25)) config.type = 'final';
      return config;
    }
    const isParallel = chance(0.3);
    const keys = Array.from({ length: 2 + below(2) }, (_, i) => `s${i}`);
    config.states = Object.fromEntries(
      keys.map((key, i) => [key, grow(id + i, depth + 1, !isParallel && i > 0)]),
    );
    if (isParallel) config.type = 'parallel';
    else config.initial = 's0';
    if (depth > 0 && chance(0.6)) {
      config.states.past = { id: `${id}h`, type: 'history', history: pick(['shallow', 'deep']) };
      targets.push(`#${id}h`, `#${id}h`);
    }
    return config;
  }

  const mark = (name: string) =>
    assign(({ context, event }: any) => ({
      hash: hashOf(
        `${context.hash} ${name} ${event.type.replace(generatedId, '')} ${event.n ?? event.output ?? event.error?.message}`,
      ),
    }));
  const sometimes = (share: number) => {
    const salt = below(1_000);
    return ({ context }: any) => hashOf(`${context.hash} ${salt}`) % 100 < share;
  };
  const inputOf =
    (id: string) =>
    ({ context }: any) =>
      `${id} ${context.hash}`;
  const extra = (): unknown => {
    const [id, child] = [pick(['t1', 't2']), pick(['k1', 'k2'])];
    return pick<() => unknown>([
      () => raise({ type: pick(['x', 'y']) }),
      () => raise({ type: pick(['x', 'y']) }, { delay: delayOf(), ...(chance(0.7) ? { id } : {}) }),
      () => raise({ type: 'unhandled' }, { delay: delayOf() }),
      () => cancel(id),
      () => emit(({ context }: any) => ({ type: 'seen', hash: context.hash })),
      () => sendTo(({ self }: any) => self, { type: 'x' }),
      () => spawnChild('job', { id: child, input: inputOf(child) }),
      () => stopChild(child),
      () =>
        assign({
          ref: ({ spawn, context }: any) =>
            spawn('job', { id: `r${context.hash}`, input: `r ${context.hash}` }),
        }),
      () =>
        enqueueActions(({ context, enqueue }: any) => {
          if (context.ref !== null) enqueue.sendTo(context.ref, { type: 'hello', hash: context.hash });
        }),
    ])();
  };
  let count = 0;
  const move = (more: object = {}, extras: unknown[] = []) => ({
    ...(chance(0.85) ? { target: pick(targets) } : {}),
    reenter: chance(0.2),
    actions: [mark(`move ${(count += 1)}`), ...extras.flatMap((each) => [each, mark('extra')])],
    ...more,
  });

  const root = grow('m', 0, false);
  const delays: Record<string, any> = {};
  for (const { id, config } of nodes) {
    config.entry = mark(`enter ${id}`);
    config.exit = mark(`exit ${id}`);
    if (config.type === 'final') continue;
    config.on = {};
    for (const type of outsideEvents)
      if (chance(0.35))
        config.on[type] = [
          move({ guard: sometimes(50) }),
          move({}, chance(0.7) ? [extra(), extra()] : []),
        ].slice(below(2));
    for (const type of ['x', 'y']) if (chance(0.2)) config.on[type] = move();
    if (chance(0.2)) config.always = move({ guard: sometimes(20) });
    if (id !== 'm' && config.states !== undefined && chance(0.5))
      config.onDone = move({ guard: sometimes(40) });
    if (chance(0.3)) {
      const [short, long] = [delayOf(), delayOf()];
      delays[id] = ({ context }: any) => (context.hash % 2 === 0 ? short : long);
      config.after = { [delayOf()]: move(), ...(chance(0.4) ? { [id]: move() } : {}) };
    }
    if (chance(0.25)) {
      config.invoke = { id: `job-${id}`, src: 'job', input: inputOf(id), onDone: move(), onError: move() };
      if (chance(0.3)) config.entry = [config.entry, sendTo(`job-${id}`, { type: 'welcome' })];
      config.on.poke = { actions: sendTo(`job-${id}`, ({ event }: any) => event) };
    }
  }
  // Few machines reach a final state by chance.
  if (root.type !== 'parallel') {
    root.states.end = { type: 'final' };
    root.on.finish = '.end';
  }
  root.on['xstate.done.actor.*'] = { actions: mark('spawned done') };
  root.on['xstate.error.actor.*'] = { actions: mark('spawned failed') };
  const config = { ...root, context: { hash: 0, ref: null }, output: ({ context }: any) => context.hash };
  return { config, delays, nodes, move, mark, sometimes, inputOf };
}

export function hashOf(text: string): number {
  let hash = 2166136261;
  for (let i = 0; i < text.length; i += 1) hash = Math.imul(hash ^ text.charCodeAt(i), 16777619);
  return (hash ^ (hash >>> 15)) >>> 0;
}
