/** Selects the tasks of `migrate`: those that are unindexed or, if their type has no index, on a lower version. */
import { currentAnnouncement } from '../../../domain/types/known-types.ts';
import { sumOf } from '../../../lib/sum.ts';
import type { Catalog, CatalogFilter } from './catalog.ts';
import { recipientsOf, type FoundRecipient } from './recipients.ts';
import type { ListSource } from './task-counts.ts';

/** Each member may interrupt or throw like `findCold`. */
export interface Outdated {
  /** The open and failed ones. */
  readonly count: () => number;
  /** The first of them from this ordinal on. */
  readonly first: (ordinal: number, limit: number) => FoundRecipient[];
}

export function outdatedOf(source: ListSource, type: string): Outdated {
  const parts = filtersOf(source.catalog, type).map((filter) => recipientsOf(source, filter));
  const end = source.catalog.state.tasksCreated;
  return {
    count: () => sumOf(parts, ({ count }) => count({ next: 0, end })),
    first: (next, limit) =>
      parts
        .flatMap(({ first }) => first({ next, end }, limit))
        .sort((a, b) => a.ordinal - b.ordinal)
        .slice(0, limit),
  };
}

function filtersOf(catalog: Catalog, type: string): CatalogFilter[] {
  const { version = 0, index } = currentAnnouncement(catalog.state, type)?.definition ?? {};
  if (index !== undefined) return [{ type, unindexed: { fields: index, version } }];
  return [...catalog.versions('onVersion')].flatMap((onVersion) =>
    onVersion < version ? { type, onVersion } : [],
  );
}
