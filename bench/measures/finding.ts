/** One row of the results, with its target and annotations. */
import { quantile, ratiosOf, rounded, spreadOf, type Spread } from './figures.ts';

/** A row of `bench/results.json`. Null means not applicable, or not measurable here. */
export interface Result {
  readonly measure: string;
  readonly unit: string;
  readonly ours: number;
  readonly rival: number | null;
  readonly rival_name: string | null;
  /** The bare limit: the same traffic without any logic. */
  readonly limit: number | null;
  /** How many times better ours is than the rival's value or, without a rival, than the baseline that the measure names. */
  readonly ratio: number | null;
  readonly target: string | null;
  readonly reached: boolean | null;
}

export interface Finding {
  readonly result: Result;
  /** The value that we need to reach the target; null without a target or a baseline. */
  readonly goal: number | null;
  /** The variation between turns. */
  readonly spread: { readonly ours: Spread; readonly ratio: Spread | null };
  /** The bottlenecks, if the target is missed. */
  readonly reasons: readonly string[];
}

/** A bound on our own value, or on that value divided by the rival's. */
export interface Target {
  readonly of: 'ours' | 'ratio';
  readonly is: 'at least' | 'at most';
  readonly value: number;
}

export const atLeast = (value: number): Target => ({ of: 'ratio', is: 'at least', value });
export const atMost = (value: number): Target => ({ of: 'ratio', is: 'at most', value });

export interface Measured {
  readonly measure: string;
  readonly unit: string;
  /** One value per turn. */
  readonly ours: readonly number[];
  readonly rival?: { readonly name: string; readonly values: readonly number[] } | undefined;
  readonly limit?: readonly number[] | undefined;
  /** Default: our values divided by the rival's. */
  readonly ratios?: readonly number[] | undefined;
  readonly target?: Target | undefined;
}

export function findingOf(measured: Measured): Finding {
  const { measure, unit, ours, rival, limit, target } = measured;
  const ratios = measured.ratios ?? (rival === undefined ? [] : ratiosOf(ours, rival.values));
  const own = spreadOf(ours);
  const ratio = ratios.length === 0 ? null : spreadOf(ratios);
  const advantage = ratio === null ? null : advantageOf(ratio, unit);
  return {
    result: {
      measure,
      unit,
      ours: rounded(own.median),
      rival: rival === undefined ? null : rounded(quantile(rival.values, 0.5)),
      rival_name: rival?.name ?? null,
      limit: limit === undefined ? null : rounded(quantile(limit, 0.5)),
      ratio: advantage === null ? null : rounded(advantage.median),
      target: target === undefined ? null : textOf(target, unit),
      reached: target === undefined ? null : isReached(target, own.median, ratio?.median),
    },
    goal: target === undefined ? null : goalOf(target, own.median, ratio?.median),
    spread: { ours: own, ratio: advantage },
    reasons: [],
  };
}

/** More is better only for a rate. */
export function isRate(unit: string): boolean {
  return unit.endsWith('/s');
}

/** Inverts the ratio of two times or sizes, so that a larger ratio is better in every row. */
function advantageOf(ratio: Spread, unit: string): Spread {
  return isRate(unit) ? ratio : { median: 1 / ratio.median, least: 1 / ratio.most, most: 1 / ratio.least };
}

function isReached({ of, is, value }: Target, ours: number, ratio: number | undefined): boolean | null {
  const found = of === 'ours' ? ours : ratio;
  if (found === undefined) return null;
  return is === 'at least' ? found >= value : found <= value;
}

function goalOf({ of, value }: Target, ours: number, ratio: number | undefined): number | null {
  if (of === 'ours') return value;
  return ratio === undefined ? null : (ours / ratio) * value;
}

function textOf({ of, is, value }: Target, unit: string): string {
  const isInverted = of === 'ratio' && !isRate(unit);
  const sign = (is === 'at least') === isInverted ? '≤' : '≥';
  return of === 'ratio'
    ? `ratio ${sign} ${isInverted ? rounded(1 / value) : value}`
    : `${sign} ${value} ${unit}`;
}
