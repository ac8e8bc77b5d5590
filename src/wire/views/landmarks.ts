/** The events that keep their place in any summary. A separate file, so the console need not load schemas. */

/** These kinds are found in the history, and are not published as events. */
export const DEPLOYED = 'version.deployed';
export const DELETED = 'task.deleted';
export const RESTORED = 'fleet.restored';

/** The most important first. */
const landmarkKinds: readonly string[] = [
  RESTORED,
  'broker.recovered',
  'agent.died',
  DEPLOYED,
  'work.paused',
  'leader.elected',
  'work.resumed',
];

/** Higher for a more important landmark, and 0 for any other event. */
export function landmarkRank({ kind }: { readonly kind: string }): number {
  const index = landmarkKinds.indexOf(kind);
  return index < 0 ? 0 : landmarkKinds.length - index;
}

/** "Around" a time means from this long before it until this long after its minute. */
const AROUND_MS = 120_000;

export function rangeAround(at: number): { readonly since: number; readonly until: number } {
  return { since: at - AROUND_MS, until: at + 60_000 + AROUND_MS };
}
