/** The filter `where`: conditions on the indexed fields of a task. */
import { invalidField } from '../base/errors.ts';
import { isRecord } from '../base/fields.ts';
import { parsedOrThrow } from '../base/parsed.ts';
import {
  isIndexed,
  type IndexNeed,
  type IndexValues,
  type StoredIndexValue,
  type TaskIndex,
} from '../base/task-index.ts';
import { parseTimeBound } from '../../lib/parse/time-bound.ts';

const IN_MAX = 1_000;
const bounds = ['lt', 'lte', 'gt', 'gte'] as const;

export type WhereCondition = { readonly field: string; readonly in?: readonly StoredIndexValue[] } & {
  readonly [Bound in (typeof bounds)[number]]?: number;
};

export interface ResolvedWhere extends IndexNeed {
  readonly conditions: readonly WhereCondition[];
}

/** `now` is ledger time, from which a bound such as `'1h'` counts back. Throws `INVALID`. */
export function conditionsOf(where: Readonly<Record<string, unknown>>, now: number): WhereCondition[] {
  const entries = Object.entries(where);
  if (entries.length === 0) throw invalidField('where', 'must have at least one field');
  return entries.map(([field, given]) => ({ field, ...conditionOf(`where.${field}`, given, now) }));
}

function conditionOf(path: string, given: unknown, now: number): Omit<WhereCondition, 'field'> {
  if (isValue(given)) return { in: [given] };
  if (!isRecord(given) || Object.keys(given).length === 0)
    throw invalidField(path, 'must be a value, or an object with in, lt, lte, gt or gte');
  const parts = Object.entries(given).map(([operator, operand]): [string, unknown] => {
    const place = `${path}.${operator}`;
    if (operator === 'in') {
      if (Array.isArray(operand) && operand.length <= IN_MAX && operand.every(isValue))
        return [operator, operand];
      throw invalidField(place, `must be a list of at most ${IN_MAX} values`);
    }
    if (!bounds.some((bound) => bound === operator))
      throw invalidField(place, 'is not in, lt, lte, gt or gte');
    if (typeof operand === 'string')
      return [operator, parsedOrThrow(place, parseTimeBound(operand, Math.round(now)))];
    if (!Number.isFinite(operand)) throw invalidField(place, 'must be a number or a time');
    return [operator, operand];
  });
  return Object.fromEntries(parts);
}

function isValue(value: unknown): value is StoredIndexValue {
  return value === null || typeof value === 'string' || typeof value === 'boolean' || Number.isFinite(value);
}

/** An unindexed task matches nothing. */
export function matchesWhere(index: TaskIndex | undefined, where: ResolvedWhere): boolean {
  return isIndexed(index, where) && meetsConditions(index.values, where.conditions);
}

export function meetsConditions(values: IndexValues, conditions: readonly WhereCondition[]): boolean {
  return conditions.every(
    (each) => Object.hasOwn(values, each.field) && holds(each, values[each.field] ?? null),
  );
}

/** The test of one condition, for many values. */
export function testOf(condition: WhereCondition): (value: StoredIndexValue) => boolean {
  const { field, in: values, lt, lte, gt, gte } = condition;
  const [allowed, only] = [values && new Set(values), values?.[0]];
  if ((lt ?? lte ?? gt ?? gte) === undefined && allowed !== undefined)
    return allowed.size === 1 ? (value) => value === only : (value) => allowed.has(value);
  const range = { field, lt, lte, gt, gte } as WhereCondition;
  return (value) => allowed?.has(value) !== false && holds(range, value);
}

export function holds({ in: allowed, lt, lte, gt, gte }: WhereCondition, value: StoredIndexValue): boolean {
  if (allowed?.includes(value) === false) return false;
  if (typeof value !== 'number') return (lt ?? lte ?? gt ?? gte) === undefined;
  return (
    value < (lt ?? Infinity) &&
    value <= (lte ?? Infinity) &&
    value > (gt ?? -Infinity) &&
    value >= (gte ?? -Infinity)
  );
}
