/**
 * Serialises events as JSON, in one envelope format with snake_case keys. Keys inside user data (payload, result, data,
 * labels, indexes) are left unchanged.
 */
import { getOrMake } from '../../lib/get-or-make.ts';
import type { PublicEvent } from '../../runtime/reads/index.ts';
import { snakeCase } from '../../lib/snake-case.ts';

/** Fields that hold user data. */
const opaque = new Set(['payload', 'result', 'data', 'labels', 'index', 'formerIndex']);
/** Cache of converted keys. It stays small because user data is not converted. */
const renamed = new Map<string, string>();

/** `{"id":"12.3","sequence":12,"kind":…,"term":…,"at":…,"committed":true,"item":{…}}`; `at` is ledger time. */
export function committedJson(
  { kind, item }: PublicEvent,
  where: { readonly sequence: number; readonly index: number; readonly term: number; readonly at: number },
): string {
  const { sequence, index, term, at } = where;
  const id = `${sequence}.${index}`;
  return JSON.stringify({ id, sequence, kind, term, at, committed: true, item: snakeKeys(item) });
}

/** Serialises an event that is not in the ledger. It has no id and cannot be replayed. */
export function hearsayJson(
  kind: string,
  item: Readonly<Record<string, unknown>>,
  where: { readonly term: number; readonly at: number },
): string {
  return JSON.stringify({ kind, ...where, committed: false, item: snakeKeys(item) });
}

export function snakeKeys(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(snakeKeys);
  if (typeof value !== 'object' || value === null) return value;
  const made: Record<string, unknown> = {};
  for (const [key, inner] of Object.entries(value))
    made[getOrMake(renamed, key, snakeCase)] = opaque.has(key) ? inner : snakeKeys(inner);
  return made;
}
