/** Which saved values, and which children, a retry from a step forgets. It reads only their journal entries, never the values. */
import { getOrMake } from '../../lib/get-or-make.ts';
import type { Discards } from '../base/events.ts';
import type { WorkflowState, DurableValue } from './workflow-state.ts';

type Saved = WorkflowState['saved'];

interface Place {
  readonly name: string;
  readonly after: number;
  readonly order?: number | undefined;
  readonly of?: string | undefined;
}

/** The steps, waits and plain values from which a task can be retried. A step that has only stored failures is one of them. */
export function stepNamesOf(saved: Saved): Set<string> {
  const names = new Set<string>();
  for (const { name, kind, journal } of saved.values()) {
    if (kind === 'failure') names.add(journal?.of ?? name);
    else if (kind !== 'part' && kind !== 'machine') names.add(name);
  }
  return names;
}

/** The names that a retry forgets: the step `from`, or the wait that read a dropped message, and what ended after it. */
export function forgottenBy(saved: Saved, { from, only, finishes, dropped = [] }: Discards): Set<string> {
  if (finishes !== undefined) return new Set(finishes.flatMap((step) => refusalOf(saved, step) ?? []));
  if (only !== undefined) return new Set([only, latestFailureOf(saved, only)?.name ?? only]);
  const forgotten = new Set(from === undefined ? [] : [from]);
  for (const { name, journal } of saved.values())
    if (journal?.message !== undefined && dropped.includes(journal.message.number)) forgotten.add(name);
  if (forgotten.size === 0) return forgotten;
  const places = placesOf(saved);
  addBelongings(forgotten, places);
  const first = Math.min(
    ...places.map(({ name, order = Infinity }) => (forgotten.has(name) ? order : Infinity)),
  );
  for (const { name, order, after } of places) if ((order ?? after) >= first) forgotten.add(name);
  // An inner step that ended earlier keeps its result, even if its outer step runs again.
  addBelongings(
    forgotten,
    places.filter(({ order }) => order === undefined),
  );
  return forgotten;
}

/** The name of the record that says that the step has got `Cancelled`. In Python, it may also prove that the only try has begun, and then stays. */
function refusalOf(saved: Saved, step: string): string | undefined {
  const { name, journal, value } = [latestFailureOf(saved, step), saved.get(step)].findLast(isRefusal) ?? {};
  return journal === undefined || value === '{"isOnce":true}' ? undefined : name;
}

/** Python records a cancellation for one operation, and withdraws the others. */
function isRefusal(record: DurableValue | undefined): boolean {
  return record?.journal?.mark === 'cancelled' || record?.journal?.mark === 'withdrawn';
}

/** A name that is used again has a stored failure for each use. */
export function latestFailureOf(saved: Saved, step: string): DurableValue | undefined {
  return [...saved.values()].findLast(({ kind, journal }) => kind === 'failure' && journal?.of === step);
}

/** Whether the child or vote with this key was started by a forgotten wait. */
export function isForgottenKey(key: string, forgotten: ReadonlySet<string>, saved: Saved): boolean {
  return forgotten.has(key) || (!saved.has(key) && forgotten.has(key.replace(/\[\d+\]$/, '')));
}

function addBelongings(names: Set<string>, places: readonly Place[]): void {
  const byOwner = new Map<string | undefined, string[]>();
  for (const { name, of } of places) getOrMake(byOwner, of, () => []).push(name);
  // The iteration visits the additions.
  for (const owner of names) for (const name of byOwner.get(owner) ?? []) names.add(name);
}

/** Steps without a journal entry precede all others, in the order of their first save. A plain value follows the outcomes saved before it. */
function placesOf(saved: Saved): Place[] {
  let latest = 0;
  return Array.from(saved.values(), (value, i): Place => {
    const { name, kind, journal } = value;
    latest = Math.max(latest, journal?.order ?? 0);
    if (journal !== undefined) return { ...journal, name };
    if (kind === 'part') return { name, after: -Infinity, of: ownerOfPart(value) };
    const after = kind === undefined && latest > 0 ? latest : -1;
    return { name, after, order: after + (i + 1) / (saved.size + 1) };
  });
}

function ownerOfPart({ name }: DurableValue): string {
  return name.replace(/ \(part \d+\)$/, '');
}
