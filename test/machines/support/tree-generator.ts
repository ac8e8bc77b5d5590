/** Generates trees of actors: machines that invoke and spawn others, and send to their parent, children, siblings and the system. */
import {
  assign,
  createMachine,
  enqueueActions,
  forwardTo,
  fromTransition,
  sendParent,
  spawnChild,
  stopChild,
  type AnyActorLogic,
  type AnyStateMachine,
} from 'xstate';
import type { SeededRandom } from '../../../src/simulation/index.ts';
import { generateConfig, generatedId, hashOf, outsideEvents } from './generator.ts';

/** The actors whose ends and events the test decides. The input of each is a text that no other has. */
export interface Leaves {
  readonly job: AnyActorLogic;
  readonly listener: AnyActorLogic;
}

const GENERATIONS = 3;
/** How often a machine answers a message or moves by itself until the next outside event, so that every exchange ends. */
const FUEL = 4;
const systemIds = ['first', 'second', 'third'];

const tally = fromTransition(
  (state: { hash: number }, event) => ({ hash: hashOf(`${state.hash} ${event.type} ${event['n']}`) }),
  { hash: 0 },
);

/** Returns a function that builds the same tree around any leaves. The event `census` copies the whole tree into the root's context. */
export function generateTree(random: SeededRandom, delayOf: () => number) {
  const chance = (share: number) => random.next() < share;
  const pick = <T>(list: readonly T[]) => list[random.below(list.length)]!;
  const unusedSystemIds = [...systemIds];

  function generate(generation: number): (leaves: Leaves) => AnyStateMachine {
    const isRoot = generation === 1;
    const { config, delays, nodes, move, mark, sometimes, inputOf } = generateConfig(
      random,
      delayOf,
      isRoot ? 2 : 1,
    );
    const builders = generation < GENERATIONS ? [generate(generation + 1), generate(generation + 1)] : [];
    const sources = [...builders.flatMap((_, i) => [`child${i}`, `child${i}`]), 'tally', 'listener'];
    const note = ({ context }: any) => ({ type: 'note', n: context.hash });
    const childOf = ({ context, self }: any) => {
      const children = Object.values(self.getSnapshot().children).filter(Boolean);
      return children[context.hash % children.length];
    };
    /** The reference to a sibling is how one child reaches another without the system. */
    const childInput = (id: string) => (args: any) => ({
      name: inputOf(id)(args),
      parent: args.self,
      sibling: args.context.kept,
    });
    const inputFor = (src: string, id: string) => (src === 'listener' ? inputOf(id) : childInput(id));

    const send = (): unknown => {
      const systemId = pick(systemIds);
      const targetOf = pick<(args: any) => unknown>([
        childOf,
        childOf,
        ({ context }) => context.parent,
        ({ context }) => context.sibling,
        ({ context }) => context.kept,
        ({ event }) => event.replyTo,
        ({ system }) => system.get(systemId),
      ]);
      const options = chance(0.25) ? { delay: delayOf(), id: pick(['t1', 't2', 't3']) } : {};
      if (!isRoot && chance(0.25)) return sendParent(note, options);
      return enqueueActions((args: any) => {
        const target = targetOf(args);
        if (target) args.enqueue.sendTo(target, { ...note(args), replyTo: args.self }, options);
      });
    };
    const spawn = (): unknown => {
      const [src, id] = [pick(sources), pick(['c1', 'c2'])];
      const input = inputFor(src, id);
      return pick<unknown>([
        spawnChild(src, { id, input }),
        stopChild(id),
        assign({ kept: (args: any) => args.spawn(src, { input: input(args) }) }),
        assign({ kept: (args: any) => args.spawn(src, { id: `s${args.context.hash}`, input: input(args) }) }),
        enqueueActions(({ context, enqueue }: any) => context.kept && enqueue.stopChild(context.kept)),
      ]);
    };
    const pass = enqueueActions((args: any) => {
      const child = childOf(args);
      if (child) args.enqueue(forwardTo(child as any));
    });
    const readChild = assign({
      hash: (args: any) => hashOf(`${args.context.hash} ${JSON.stringify(censusOf(childOf(args)))}`),
    });
    const hasFuel = ({ context }: any) => context.fuel > 0;
    const burn = assign({ fuel: ({ context }: any) => context.fuel - 1 });
    const fuelled = ({ guard, actions, ...rest }: any) => ({
      ...rest,
      guard: (args: any) => hasFuel(args) && guard(args),
      actions: [...actions, burn],
    });

    for (const { id, config: node } of nodes) {
      if (node.type === 'final') continue;
      node.always &&= fuelled(node.always);
      for (const type of outsideEvents) {
        if (id === 'm') node.on[type] ??= [{ actions: [] }];
        for (const { actions } of node.on[type] ?? []) {
          actions.push(assign({ fuel: FUEL }), pass, mark('outside'));
          for (const more of [send, send, spawn]) if (chance(0.5)) actions.push(more(), mark('more'));
        }
      }
      if (id === 'm' || chance(0.4))
        node.on.note = [
          ...(chance(0.3) ? [fuelled(move({ guard: sometimes(30) }))] : []),
          { guard: hasFuel, actions: [mark('note'), burn, send(), ...(chance(0.4) ? [readChild] : [])] },
          { actions: mark('last note') },
        ];
      if (!isRoot && chance(0.2)) node.exit = [node.exit, sendParent(note)];
      if (!isRoot && chance(0.3)) node.entry = [node.entry, sendParent(note)].flat();
      if (!chance(id === 'm' ? 0.7 : 0.35)) continue;
      const src = pick(sources);
      const systemId = isRoot ? unusedSystemIds.shift() : undefined;
      const seen = assign({
        hash: ({ context, event }: any) => hashOf(`${context.hash} ${event.snapshot.context.hash}`),
      });
      const invoke = {
        src,
        systemId,
        input: inputFor(src, `invoked ${id}`),
        onDone: chance(0.5) ? fuelled(move({ guard: sometimes(60) })) : undefined,
        onSnapshot: src !== 'listener' && chance(0.3) ? { actions: seen } : undefined,
      };
      node.invoke = [node.invoke ?? [], invoke].flat();
    }
    if (isRoot) config.on.census = { actions: assign({ census: ({ self }) => censusOf(self).children }) };
    config.context = ({ input }: any) => ({
      ...{ hash: hashOf(input?.name ?? ''), ref: null, kept: null, fuel: FUEL },
      ...{ parent: input?.parent ?? null, sibling: input?.sibling ?? null },
    });
    return (leaves) => {
      const children = Object.fromEntries(builders.map((build, i) => [`child${i}`, build(leaves)]));
      return createMachine(config, { actors: { ...leaves, ...children, tally }, delays });
    };
  }
  return generate(1);
}

export interface Census {
  readonly status?: string;
  readonly value?: unknown;
  readonly hash?: number;
  readonly children?: readonly (readonly [id: string, Census])[];
}

/** What a machine can read of an actor and of those below it. */
function censusOf(actor: any): Census {
  if (!actor) return {};
  const { status, value, context, children = {} } = actor.getSnapshot();
  if (status !== 'active') return { status };
  const below = Object.entries(children).flatMap(([id, child]) =>
    child ? [[id.replace(generatedId, ''), censusOf(child)] as const] : [],
  );
  return { status, value, hash: context?.hash, children: below };
}
