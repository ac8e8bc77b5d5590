/** Makes some sleeps of a generated program short, and adds more before its steps. It has its own random numbers, like `step-options.ts`. */
import type { SeededRandom } from '../../../src/simulation/index.ts';
import type { Feature } from './features.ts';
import { LAST_SLEEP, type Program } from './programs.ts';

export function withShortSleeps(
  program: Program,
  random: SeededRandom,
  allowed: readonly Feature[],
): Program {
  if (!allowed.includes('short-sleeps') || (allowed.length > 2 && random.next() < 0.5)) return program;
  let count = 0;
  const ms = () => [0, 1, 30, 100][random.below(4)];
  const withSleep = (node) =>
    random.next() < 0.5 ? [{ kind: 'sleep', name: `short-${(count += 1)}`, ms: ms() }, node] : [node];
  const visit = (part) => {
    if (typeof part !== 'object' || part === null || ['change', 'step'].includes(part.kind)) return part;
    if (Array.isArray(part)) return part.map(visit);
    const copy = Object.fromEntries(Object.entries(part).map(([key, each]) => [key, visit(each)]));
    if ('features' in part) return { ...copy, features: [...part.features, 'short-sleeps'] };
    if (part.kind === 'sequence') return { ...copy, nodes: copy.nodes.flatMap(withSleep) };
    const isShortened = part.kind === 'sleep' && part.name !== LAST_SLEEP && random.next() < 0.3;
    return isShortened ? { ...copy, ms: ms() } : copy;
  };
  return visit(program);
}
