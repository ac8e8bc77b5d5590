/** A stream has a part for every few characters. It is stored with consecutive deltas joined. */
import type { Part } from './sdk.ts';

/** One part in place of both, with the lengths of its deltas as `cuts`. Null if `next` does not continue `last`. */
export function joined(last: Part | undefined, next: Part): Part | null {
  if (last?.type !== next.type || last.id !== next.id || !next.type.endsWith('-delta')) return null;
  if ((last['providerMetadata'] ?? next['providerMetadata']) !== undefined) return null;
  const field = fieldOf(next);
  const [before = '', added = ''] = [last[field], next[field]];
  const cuts = (last['cuts'] as number[] | undefined) ?? [before.length];
  cuts.push(added.length);
  return { ...last, [field]: before + added, cuts };
}

/** The parts that were joined into this one. */
export function separated({ cuts, ...part }: Part): Part[] {
  if (!Array.isArray(cuts)) return [part];
  const field = fieldOf(part);
  let end = 0;
  return cuts.map((length: number) => ({ ...part, [field]: part[field]?.slice(end, (end += length)) }));
}

function fieldOf({ delta }: Part): 'text' | 'delta' {
  return delta === undefined ? 'text' : 'delta';
}
