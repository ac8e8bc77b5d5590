/**
 * What a workflow means: plain async code in one process that never crashes, in virtual time and with no journal. Left to itself it
 * gives each end at its time. Given an order of ends, it checks that plain code could see them in that order, since faults delay things.
 */
import { fails, interpret, nameOf, type Leaf, type Program } from './programs.ts';

export interface Observation {
  /** The program's value, or the name of its error. */
  readonly outcome: unknown;
  readonly ends: readonly string[];
  /** Each try of a step with the state in which it began, and each child. */
  readonly effects: ReadonlySet<string>;
}

export interface Reference extends Observation {
  /** Effects of work that was still open at the end, which may or may not have happened. */
  readonly possibleEffects: ReadonlySet<string>;
  /** The shortest time between two ends that competed. */
  readonly closestMs: number;
}

type Ending = { readonly value: unknown } | { readonly error: Error };

interface Open {
  readonly leaf: Leaf;
  readonly effects: readonly string[];
  readonly signal: AbortSignal | undefined;
  /** It began before anything threw `Cancelled`. */
  readonly isCancellable: boolean;
  /** How it can end by itself, and when. */
  readonly endings: () => readonly (Ending & { readonly at: number })[];
  readonly settle: (ending: Ending) => void;
}

const named = (name: string): Error => Object.assign(new Error(name), { name });
const textOf = (ending: Ending): string =>
  'error' in ending ? `!${nameOf(ending.error)}` : `=${JSON.stringify(ending.value)}`;
const letPromisesRun = (): Promise<void> =>
  new Promise((resolve) => queueMicrotask(() => process.nextTick(resolve)));

/** Throws if plain code cannot give the ends in `order`. */
export async function reference(program: Program, order?: readonly string[]): Promise<Reference> {
  const open = new Map<string, Open>();
  const unread = program.messages.map((message, n) => ({ ...message, n }));
  const effects = new Set<string>();
  let [now, closestMs, hasThrownCancelled] = [0, Infinity, false];

  const { ends, result } = interpret(program, (leaf, { use, state, signal }) => {
    const since = now;
    const own: string[] = [];
    const endings = (): ReturnType<Open['endings']> => {
      if (leaf.kind === 'sleep') return [{ value: null, at: since + leaf.ms }];
      if (leaf.kind === 'call')
        return [
          { ...(leaf.fails ? { error: named('ChildFailed') } : { value: state }), at: since + leaf.ms },
        ];
      if (leaf.kind === 'step') {
        const ending = fails(leaf, use, own.length) ? { error: new RangeError(leaf.name) } : { value: state };
        return [{ ...ending, at: since + own.length * leaf.ms }];
      }
      const message = unread.find(({ type }) => type === leaf.type);
      return [
        ...(message === undefined ? [] : [{ value: message.n, at: message.at }]),
        ...(leaf.timeoutMs === undefined ? [] : [{ value: null, at: since + leaf.timeoutMs }]),
      ];
    };
    if (leaf.kind === 'call') own.push(`${leaf.name} ${state}`);
    if (leaf.kind === 'step')
      do own.push(`${leaf.name}#${use}.${own.length + 1} ${state}`);
      while (own.length <= leaf.retries && fails(leaf, use, own.length));
    const isCancellable = !hasThrownCancelled && !(leaf.kind === 'step' && leaf.isCleanup);
    return new Promise((resolve, reject) => {
      const settle = (ending: Ending): void =>
        'error' in ending ? reject(ending.error) : resolve(ending.value);
      open.set(`${leaf.name}#${use}`, {
        leaf,
        effects: own,
        signal: leaf.kind === 'step' ? undefined : signal,
        isCancellable,
        endings,
        settle,
      });
    });
  });

  const possibleEffects = new Set<string>();
  const choicesOf = (id: string, each: Open) => {
    const cancelled =
      program.cancelAt !== null && each.isCancellable ? [{ error: named('Cancelled'), at: Infinity }] : [];
    const mustCancel = hasThrownCancelled && each.isCancellable && each.leaf.kind !== 'step';
    const own =
      each.signal?.aborted === true
        ? [{ error: named('AbortError'), at: -Infinity }]
        : mustCancel
          ? []
          : each.endings();
    return [...own, ...cancelled].map((ending) => ({ id, each, ending, text: `${id}${textOf(ending)}` }));
  };
  let outcome: { readonly value: unknown } | undefined;
  result.then(
    (value) => (outcome = { value }),
    (error: unknown) => (outcome = { value: nameOf(error) }),
  );
  for (;;) {
    await letPromisesRun();
    if (outcome !== undefined) break;
    const choices = [...open]
      .flatMap(([id, each]) => choicesOf(id, each))
      .sort((a, b) => a.ending.at - b.ending.at || 0);
    const wanted = order?.[ends.length];
    const choice = order === undefined ? choices[0] : choices.find(({ text }) => text === wanted);
    if (choice === undefined)
      throw new Error(
        `after ${ends.join(' ')}, plain code cannot give ${wanted}; only ${choices.map(({ text }) => text).join(' ')}`,
      );
    const { id, each, ending } = choice;
    if (ending.at > -Infinity)
      closestMs = Math.min(closestMs, (choices[1]?.ending.at ?? Infinity) - ending.at);
    now = Math.max(now, ending.at);
    open.delete(id);
    const interruption = 'error' in ending && ['Cancelled', 'AbortError'].includes(ending.error.name);
    hasThrownCancelled ||= interruption && ending.error.name === 'Cancelled';
    // A step that throws `Cancelled` has not run. A child that is cut short may have begun.
    if (!interruption) for (const effect of each.effects) effects.add(effect);
    else if (each.leaf.kind === 'call') for (const effect of each.effects) possibleEffects.add(effect);
    if (each.leaf.kind === 'receive' && 'value' in ending && ending.value !== null)
      unread.splice(
        unread.findIndex(({ n }) => n === ending.value),
        1,
      );
    each.settle(ending);
  }
  for (const each of open.values()) for (const effect of each.effects) possibleEffects.add(effect);
  return { outcome: outcome.value, ends: [...ends], effects, possibleEffects, closestMs };
}
