/** What a generated program may use besides steps, waits, loops, `try` and the combinators. */
import type { SeededRandom } from '../../../src/simulation/index.ts';

/** A program has any number of these. `helpers` use one inner name in several outer steps. */
const additions = ['inner', 'helpers', 'limiters', 'errors', 'start', 'send', 'save', 'continue'] as const;
/** Deployments. All but `add-in-race` and `remove-in-race` change only code whose speed decides nothing. */
const changes = ['add', 'remove', 'reorder', 'resize', 'add-in-race', 'remove-in-race'] as const;
/**
 * A program has at most one of these, because the guide does not say what they mean together. `timers` are short and decide nothing,
 * while `timeouts` are plain timers that take part in races.
 */
const themes = ['cancel', 'outages', 'timers', 'timeouts', ...changes] as const;
/** `step-options.ts` adds these to a finished program. */
export const stepOptions = ['once', 'signals'] as const;
/** These change the timing of a finished program. */
export const laterFeatures = [...stepOptions, 'short-sleeps'] as const;
const features = [...additions, ...themes, ...laterFeatures];

export type Feature = (typeof features)[number];

/** Parses a list with commas. The default is every feature, and `none` is the empty list. */
export function parseFeatures(text: string | undefined): readonly Feature[] {
  if (text === undefined || text === '') return features;
  if (text === 'none') return [];
  return text.split(',').map((name) => {
    const feature = features.find((each) => each === name);
    if (feature === undefined)
      throw new Error(`FEATURES has ${name}; use none, or some of ${features.join(',')}`);
    return feature;
  });
}

/** The features of one program. The fewer are allowed, the likelier each is. */
export function chooseFeatures(random: SeededRandom, allowed: readonly Feature[]): Feature[] {
  const share = Math.max(0.25, 1 / allowed.length);
  const added = additions.filter((each) => allowed.includes(each) && random.next() < share);
  // A cancellation counts twice, since it has the most rules.
  const candidates = [...themes, 'cancel' as const].filter((each) => allowed.includes(each));
  if (candidates.length === 0 || (additions.some((each) => allowed.includes(each)) && random.next() < 0.3))
    return added;
  const theme = candidates[random.below(candidates.length)]!;
  // New work in the middle of a replay may write the value that a save has at that point.
  const maySave = theme === 'cancel' || theme === 'outages';
  return [theme, ...added.filter((each) => maySave || each !== 'save')];
}

export function changesCode(used: readonly Feature[]): boolean {
  return changes.some((each) => used.includes(each));
}

/** Whether two attempts may rightly see the ends of unrelated branches in different orders. */
export function variesByAttempt(used: readonly Feature[]): boolean {
  return themes.some((each) => each !== 'cancel' && used.includes(each));
}

/** `listed` is `strict` with the names of each deployment in `changed`. `workflow` has the defaults of `defineWorkflow`. */
export type Mode = 'lenient' | 'strict' | 'listed' | 'workflow';

/**
 * Whether Conclave may refuse the program. A lenient replay does if a plain timer or a deployment could change the winner of a race. A
 * strict one never refuses unchanged code.
 */
export function mayBeRefused(used: readonly Feature[], mode: Mode): boolean {
  if (mode === 'strict' || mode === 'workflow') return changesCode(used);
  const changesRace = used.includes('add-in-race') || used.includes('remove-in-race');
  return changesRace || (mode === 'lenient' && used.includes('timeouts'));
}
