/** The one interpreter that runs generated programs, on Conclave and on the reference. */
import type { Leaf, Node, Parallel } from './programs.ts';
import { nameOf } from './step-errors.ts';

/**
 * What a branch has learnt by awaiting: how each leaf ended, and which branch decided each combinator. In one process each of these
 * has one value, so two effects that rest on different values cannot both come from plain code.
 */
export type Facts = ReadonlyMap<string, string>;

export interface Beginning {
  /** Counts the uses of the leaf's name, from 1. */
  readonly use: number;
  /** A digest of what the program has seen so far. It is part of the leaf's effect and result. */
  readonly state: string;
  readonly facts: Facts;
  readonly signal: AbortSignal | undefined;
}

export interface Host {
  readonly begin: (leaf: Leaf, beginning: Beginning) => Promise<unknown>;
  readonly save: (name: string, value: number) => Promise<void>;
  readonly onEnd?: (leaf: Leaf, use: number, text: string) => void;
  readonly sharesState: boolean;
  readonly isChanged: boolean;
  /** For the body of a step: the step's name and a slash, and the facts with which it began. */
  readonly outer?: { readonly prefix: string; readonly facts: Facts };
}

interface Branch {
  readonly facts: Map<string, string>;
  /** It is inside changed code, which learns nothing, so that both versions leave the same facts. */
  readonly ignoresResults: boolean;
}

export class Interpreter {
  /** Each end that the program was given, as `name#use=value` or `name#use!error`. */
  readonly ends: string[] = [];
  /** The facts of the main branch. */
  readonly facts: Map<string, string>;
  /** The latest value of each save. */
  readonly saves = new Map<string, number>();
  /** Settles as the program does. */
  readonly result: Promise<unknown>;
  readonly #host: Host;
  /** The ends of all branches, and what the combinators made of them. */
  readonly #seen: string[] = [];
  readonly #branches: Promise<unknown>[] = [];

  constructor(root: Node, host: Host) {
    this.#host = host;
    this.facts = new Map(host.outer?.facts);
    this.result = this.#run(root, { facts: this.facts, ignoresResults: false });
  }

  /** Resolves when the losers of races have ended too. */
  async allBranches(): Promise<void> {
    while (this.#branches.length > 0) await Promise.allSettled(this.#branches.splice(0));
  }

  async #run(node: Node, branch: Branch): Promise<unknown> {
    const value = await this.#valueOf(node, branch);
    this.#seen.push(JSON.stringify(value));
    return value;
  }

  async #valueOf(node: Node, branch: Branch): Promise<unknown> {
    const run = (inner: Node) => this.#run(inner, branch);
    switch (node.kind) {
      case 'sequence': {
        const values = [];
        for (const each of node.nodes) values.push(await run(each));
        return values;
      }
      case 'loop':
        for (let use = 1; use < node.times; use += 1) {
          const value = await this.#play(node.step, branch, use).catch(() => null);
          if (value !== null) return value;
        }
        return this.#play(node.step, branch, node.times);
      case 'if':
        return run(Number.parseInt(this.#stateOf(branch), 36) % 2 === 0 ? node.even : node.odd);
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
      case 'deadline': {
        const winner = await run({ kind: 'race', name: node.name, nodes: [node.work, node.limit] });
        return run(winner === node.limit.name ? node.missed : node.met);
      }
      case 'save': {
        const value = (this.saves.get(node.name) ?? 0) + 1;
        this.saves.set(node.name, value);
        const saving = this.#host.save(node.name, value);
        if (node.isAwaited) await saving;
        return null;
      }
      case 'change':
        await this.#run(this.#host.isChanged ? node.after : node.before, { ...branch, ignoresResults: true });
        return null;
      default:
        return 'nodes' in node ? this.#parallel(node, branch) : this.#play(node, branch);
    }
  }

  /** Afterwards the parent knows what the deciding branch knew, or what all of them knew if it has awaited all. */
  async #parallel(node: Parallel, parent: Branch): Promise<unknown> {
    const losers = node.kind === 'select' ? new AbortController() : null;
    const branches = node.nodes.map(() => ({ ...parent, facts: new Map(parent.facts) }));
    let decider: number | undefined;
    const jobs = branches.map((branch, i) => () => {
      const result =
        node.kind === 'select'
          ? this.#play(node.nodes[i]!, branch, 1, losers?.signal)
          : this.#run(node.nodes[i]!, branch);
      const settled = (how: 'value' | 'error') => () => {
        if (decidedBy[node.kind].includes(how)) decider ??= i;
      };
      this.#branches.push(result.then(settled('value'), settled('error')));
      return result;
    });
    try {
      return await combine(node, jobs);
    } finally {
      losers?.abort();
      this.#learn(
        parent,
        node.name,
        decider === undefined ? ' awaited all' : ` decided by branch ${decider}`,
      );
      for (const { facts } of decider === undefined ? branches : [branches[decider]!])
        for (const [name, value] of facts) parent.facts.set(name, value);
    }
  }

  async #play(leaf: Leaf, branch: Branch, use = 1, signal?: AbortSignal): Promise<unknown> {
    const note = (text: string) => {
      const id = `${leaf.name}#${use}`;
      this.ends.push(id + text);
      this.#seen.push(id + text);
      this.#learn(branch, id, text);
      this.#host.onEnd?.(leaf, use, text);
    };
    try {
      const value = await this.#host.begin(leaf, {
        use,
        state: this.#stateOf(branch),
        facts: new Map(branch.facts),
        signal,
      });
      note(`=${JSON.stringify(value ?? null)}`);
      return value ?? leaf.name;
    } catch (error) {
      note(`!${nameOf(error)}`);
      throw error;
    }
  }

  #learn({ facts, ignoresResults }: Branch, name: string, value: string): void {
    if (!ignoresResults) facts.set((this.#host.outer?.prefix ?? '') + name, value);
  }

  #stateOf({ facts }: Branch): string {
    let hash = 17;
    for (const character of (this.#host.sharesState ? this.#seen : [...facts]).join('|'))
      hash = (Math.imul(hash, 31) + character.charCodeAt(0)) >>> 0;
    return hash.toString(36);
  }
}

/** The outcomes of a branch that settle each combinator at once. */
const decidedBy: Record<Parallel['kind'], readonly ('value' | 'error')[]> = {
  all: ['error'],
  limit: ['error'],
  pool: ['error'],
  allSettled: [],
  any: ['value'],
  race: ['value', 'error'],
  select: ['value', 'error'],
};

type Job = () => Promise<unknown>;

async function combine(node: Parallel, jobs: readonly Job[]): Promise<unknown> {
  const begun = () => jobs.map((job) => job());
  switch (node.kind) {
    case 'all':
      return Promise.all(begun());
    case 'allSettled':
      return (await Promise.allSettled(begun())).map(({ status }) => status);
    case 'any':
      return Promise.any(begun());
    case 'race':
    case 'select':
      return Promise.race(begun());
    case 'limit':
      return Promise.all(jobs.map(limiter(node.width)));
    case 'pool': {
      const queue = jobs.entries();
      const values: unknown[] = [];
      const worker = async () => {
        for (const [i, job] of queue) values[i] = await job();
      };
      await Promise.all(Array.from({ length: node.width }, worker));
      return values;
    }
  }
}

/** Like p-limit, it begins the next job as soon as one has settled, even with an error. */
function limiter(width: number): (job: Job) => Promise<unknown> {
  const waiting: (() => void)[] = [];
  let submitted = 0;
  return async (job) => {
    submitted += 1;
    if (submitted > width) await new Promise<void>((resolve) => waiting.push(resolve));
    return job().finally(() => waiting.shift()?.());
  };
}
