/** Gives some steps of a generated program `atMostOnce` or a `signal`. It has its own random numbers, so a seed keeps its program's shape. */
import type { SeededRandom } from '../../../src/simulation/index.ts';
import { stepOptions, type Feature } from './features.ts';
import type { Program, Step } from './programs.ts';

export function withStepOptions(
  program: Program,
  random: SeededRandom,
  allowed: readonly Feature[],
): Program {
  const used = stepOptions.filter((each) => allowed.includes(each) && random.next() < 0.5);
  const optionsFor = (step: Step, isSelected: boolean): Partial<Step> => ({
    ...(used.includes('once') &&
      step.retries === 0 &&
      step.hasOutage !== true &&
      random.next() < 0.4 && { atMostOnce: true }),
    ...(used.includes('signals') && isSelected && { onAbort: random.next() < 0.5 ? 'throws' : 'ignores' }),
  });
  const visit = (part, isSelected = false) => {
    // Code that a deployment replaces must not fail, as an interrupted step does.
    if (typeof part !== 'object' || part === null || part.kind === 'change') return part;
    if (Array.isArray(part)) return part.map((each) => visit(each, isSelected));
    const copy = Object.fromEntries(
      Object.entries(part).map(([key, each]) => [key, visit(each, part.kind === 'select')]),
    );
    if ('features' in part) return { ...copy, features: [...part.features, ...used] };
    return part.kind === 'step' ? { ...copy, ...optionsFor(part, isSelected) } : copy;
  };
  return visit(program);
}
