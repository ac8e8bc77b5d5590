/** Random workflows, and the one interpreter that runs them on Conclave and on the reference. */
import type { SeededRandom } from '../../../src/simulation/index.ts';

export type Leaf =
  | { kind: 'step'; name: string; ms: number; failingTries: number; retries: number; isCleanup: boolean }
  | { kind: 'sleep'; name: string; ms: number }
  | { kind: 'call'; name: string; ms: number; fails: boolean }
  | { kind: 'receive'; name: string; type: string; timeoutMs: number | undefined };

export type Node =
  | Leaf
  | { kind: 'sequence' | 'all' | 'allSettled' | 'race' | 'any'; nodes: Node[] }
  /** A race whose losing waits are withdrawn with a signal. */
  | { kind: 'select'; nodes: Leaf[] }
  /** Uses the step's name again until it succeeds. */
  | { kind: 'loop'; step: Leaf; times: number }
  /** Takes one of two ways, by everything that has happened so far. */
  | { kind: 'if'; even: Node; odd: Node }
  | { kind: 'try'; body: Node; handler: Node | null; rethrows: boolean; finalizer: Node | null };

export interface Program {
  readonly root: Node;
  /** In the order of their times. */
  readonly messages: readonly { type: string; at: number }[];
  readonly cancelAt: number | null;
  /** Whether an error fails the task, instead of becoming its result. */
  readonly throws: boolean;
}

/** `unitMs` scales every duration. */
export function programOf(random: SeededRandom, unitMs: number, mayCancel: boolean): Program {
  const messages: { type: string; at: number }[] = [];
  const time = (units: number) => Math.ceil(unitMs * (0.1 + random.next() * units));
  const chance = (share: number) => random.next() < share;
  const cancelAt = mayCancel && chance(0.3) ? time(5) : null;
  let names = 0;
  const step = (isCleanup: boolean): Leaf => ({
    kind: 'step',
    name: `step-${(names += 1)}`,
    ms: chance(0.3) ? 0 : time(2),
    failingTries: chance(0.3) ? 1 + random.below(3) : 0,
    retries: cancelAt === null && chance(0.25) ? 1 + random.below(2) : 0,
    isCleanup,
  });
  const leaf = (isBeside: boolean, isCleanup: boolean): Leaf => {
    const kind = (['step', 'step', 'step', 'sleep', 'call', 'receive'] as const)[random.below(6)];
    if (kind === 'step') return step(isCleanup);
    const name = `${kind}-${(names += 1)}`;
    if (kind === 'sleep') return { kind, name, ms: time(3) };
    if (kind === 'call') return { kind, name, ms: time(2), fails: chance(0.25) };
    // Receives that can be open together would rightly be refused if they shared a type.
    const type = isBeside ? name : 'shared';
    const timeoutMs = chance(0.5) ? time(3) : undefined;
    messages.push({ type, at: time(8) });
    return { kind, name, type, timeoutMs };
  };
  const node = (depth: number, isBeside: boolean, isCleanup = false): Node => {
    if (depth === 0 || chance(0.15)) return leaf(isBeside, isCleanup);
    const kinds = [
      'sequence',
      'sequence',
      'all',
      'allSettled',
      'race',
      'any',
      'select',
      'loop',
      'if',
      'try',
      'try',
    ] as const;
    const kind = kinds[random.below(kinds.length)]!;
    const inner = () => node(depth - 1, isBeside, isCleanup);
    const several = <T>(make: () => T) => Array.from({ length: 2 + random.below(2) }, make);
    if (kind === 'select') return { kind, nodes: several(() => leaf(true, isCleanup)) };
    if (kind === 'loop') return { kind, step: step(isCleanup), times: 2 + random.below(2) };
    if (kind === 'if') return { kind, even: inner(), odd: inner() };
    if (kind !== 'try')
      return { kind, nodes: several(() => node(depth - 1, isBeside || kind !== 'sequence', isCleanup)) };
    const finalizer = chance(0.4) ? node(depth - 1, isBeside, true) : null;
    return {
      kind,
      body: inner(),
      handler: chance(0.8) ? inner() : null,
      rethrows: chance(0.3),
      finalizer,
    };
  };
  const guarded = (): Node => ({
    kind: 'try',
    body: node(3, false),
    handler: leaf(false, false),
    rethrows: false,
    finalizer: null,
  });
  const root: Node = { kind: 'sequence', nodes: [guarded(), node(2, false)] };
  return { root, messages: messages.sort((a, b) => a.at - b.at), cancelAt, throws: chance(0.3) };
}

/** Begins a leaf. `use` counts from 1, and `state` is everything that the program has seen so far. */
export type Begin = (
  leaf: Leaf,
  at: { use: number; state: string; signal: AbortSignal | undefined },
) => Promise<unknown>;

export interface Run {
  /** Each end that the program was given, as `name#use=value` or `name#use!error`. */
  readonly ends: string[];
  /** Settles as the program does. */
  readonly result: Promise<unknown>;
}

export function interpret({ root }: Program, begin: Begin): Run {
  const ends: string[] = [];
  /** The ends, and what the combinators made of them. */
  const seen: string[] = [];
  const play = async (leaf: Leaf, use = 1, signal?: AbortSignal): Promise<unknown> => {
    const note = (text: string) => seen.push(ends[ends.push(`${leaf.name}#${use}${text}`) - 1]!);
    try {
      const value = await begin(leaf, { use, state: digestOf(seen), signal });
      note(`=${JSON.stringify(value ?? null)}`);
      return value ?? leaf.name;
    } catch (error) {
      note(`!${nameOf(error)}`);
      throw error;
    }
  };
  const run = async (node: Node): Promise<unknown> => {
    const value = await valueOf(node);
    seen.push(JSON.stringify(value));
    return value;
  };
  const valueOf = async (node: Node): Promise<unknown> => {
    switch (node.kind) {
      case 'sequence': {
        const values = [];
        for (const each of node.nodes) values.push(await run(each));
        return values;
      }
      case 'all':
        return Promise.all(node.nodes.map(run));
      case 'allSettled':
        return (await Promise.allSettled(node.nodes.map(run))).map(({ status }) => status);
      case 'race':
        return Promise.race(node.nodes.map(run));
      case 'any':
        return Promise.any(node.nodes.map(run));
      case 'select': {
        const losers = new AbortController();
        try {
          return await Promise.race(node.nodes.map((each) => play(each, 1, losers.signal)));
        } finally {
          losers.abort();
        }
      }
      case 'loop':
        for (let use = 1; use < node.times; use += 1) {
          const value = await play(node.step, use).catch(() => null);
          if (value !== null) return value;
        }
        return play(node.step, node.times);
      case 'if':
        return run(Number.parseInt(digestOf(seen), 36) % 2 === 0 ? node.even : node.odd);
      case 'try':
        try {
          return await run(node.body);
        } catch (error) {
          if (node.handler === null) throw error;
          const value = await run(node.handler);
          if (node.rethrows) throw error;
          return [nameOf(error), value];
        } finally {
          if (node.finalizer !== null) await run(node.finalizer);
        }
      default:
        return play(node);
    }
  };
  return { ends, result: run(root) };
}

/** Whether this try of a step fails. A use of its name counts like a try. */
export function fails({ failingTries }: Leaf & { kind: 'step' }, use: number, attempt: number): boolean {
  return use + attempt - 1 <= failingTries;
}

export function nameOf(error: unknown): string {
  return error instanceof RangeError ? `RangeError ${error.message}` : (error as Error).name;
}

function digestOf(seen: readonly string[]): string {
  let hash = 17;
  for (const character of seen.join('|')) hash = (Math.imul(hash, 31) + character.charCodeAt(0)) >>> 0;
  return hash.toString(36);
}
