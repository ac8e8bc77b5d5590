/** Sorts the types of an agent that was given no `slots` into its pools (`base/slots.ts`), by their kinds. */
import { ACTOR_SUFFIX } from '../base/actor-tasks.ts';
import type { Profile } from '../base/events.ts';
import type { SlotPool } from '../base/slots.ts';
import type { AnnouncedType, TypeKind } from './announced-type.ts';

const poolOfKind: Readonly<Record<TypeKind, SlotPool>> = {
  task: 'tasks',
  handler: 'tasks',
  workflow: 'workflows',
  actor: 'actors',
  machine: 'actors',
  // A source uses no slot, but starts only when one is free. A long plain task must not delay that.
  source: 'actors',
};

/** `kinds` has the highest handler of each type. Undefined if all are plain, so that the agent has a single pool. */
export function defaultPools(
  { handles, failureHooks = [] }: Pick<Profile, 'handles' | 'failureHooks'>,
  kinds: readonly Pick<AnnouncedType, 'type' | 'kind'>[],
): Profile['pools'] {
  const pools = new Map(kinds.map(({ type, kind }) => [type, poolOfKind[kind]]));
  for (const { type, kind } of kinds) if (kind === 'machine') pools.set(type + ACTOR_SUFFIX, 'actors');
  for (const { hookType } of failureHooks) pools.set(hookType, 'workflows');
  const typesIn = (pool: SlotPool): string[] =>
    [...pools.keys()].filter((type) => pools.get(type) === pool && handles.includes(type)).sort();
  const [workflows, actors] = [typesIn('workflows'), typesIn('actors')];
  return workflows.length + actors.length === 0 ? undefined : { workflows, actors };
}
