/** Tells from its descriptor and its Bloom filter whether a block is worth reading for a filter of tasks. */
import type { Block } from '../../../domain/archive/archive-model.ts';
import { normalTag } from '../../../domain/tags/tags.ts';
import type { ArchiveReader } from '../../archive/reader.ts';
import type { CatalogFilter } from '../indexes/catalog.ts';
import { mayMatchArchived } from '../../../domain/archive/searches.ts';
import { listOf } from '../../../domain/tasks/filters.ts';

/** False only if no row of the block matches. */
export function mayHoldMatch(
  block: Block,
  filter: CatalogFilter,
  reader: Pick<ArchiveReader, 'mayHave'>,
): boolean {
  const { type = block.type, since = -Infinity, until = Infinity, tag, group, parent } = filter;
  if (block.kind !== 'run' || type !== block.type || !mayMatchArchived(filter)) return false;
  if (block.endedTo < since || block.endedFrom > until) return false;
  return (
    listOf(tag).every((each) => reader.mayHave(block.id, `tag:${normalTag(each)}`)) &&
    (group === undefined || reader.mayHave(block.id, `group:${group}`)) &&
    (parent === undefined || reader.mayHave(block.id, `parent:${parent}`))
  );
}
