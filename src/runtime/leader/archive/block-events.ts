/** Groups the records that leave memory for their blocks, and records a block once the stream has it. */
import { describeBlock } from '../../../domain/archive/blocks.ts';
import type { ArchiveRow } from '../../../domain/archive/rows.ts';
import { valueBytes } from '../../../domain/base/value-bytes.ts';
import { bytesOfWriting, type WrittenBlock } from '../values/archive-store.ts';
import type { ValuesLeader } from '../values/stream-keeper.ts';
import type { Leaving } from './row-source.ts';

/** Returns false if no row is current, which leaves the block as garbage. */
export function recordBlock(
  leader: Pick<ValuesLeader, 'committer' | 'state' | 'context'>,
  { items, record, summary }: WrittenBlock<Leaving>,
): boolean {
  const { committer, state } = leader;
  committer.admit(
    bytesOfWriting(
      items[0]?.row.type,
      summary,
      items.map(({ row }) => nameOf(row)),
    ),
  );
  // The start of an entry expires keys, so the entry must be open before the rows are judged.
  committer.afterFreshCommit(() => undefined);
  const context = leader.context();
  const rows = items.map((each) => (each.isCurrent(context) ? each.row : null));
  if (rows.every((row) => row === null)) return false;
  context.emit({
    type: 'archive.written',
    block: describeBlock(state.blocksCreated, record, rows),
    summary,
    ids: rows.flatMap((row) => (row === null || row.kind === 'key' ? [] : row.id)),
    keys: rows.flatMap((row) => (row?.kind === 'key' ? row.key : [])),
  });
  return true;
}

function nameOf(row: ArchiveRow): string {
  return row.kind === 'key' ? row.key : row.id;
}

/** Groups the rows by their type, so that the ids or keys of one group fit into an event. */
export function groupsOf(leaving: readonly Leaving[], eventBytes: number): Leaving[][] {
  const groups: Leaving[][] = [];
  const open = new Map<string, { readonly items: Leaving[]; bytes: number }>();
  for (const each of leaving) {
    let group = open.get(each.row.type);
    if (group === undefined || group.bytes >= eventBytes) {
      group = { items: [], bytes: 0 };
      open.set(each.row.type, group);
      groups.push(group.items);
    }
    group.items.push(each);
    group.bytes += valueBytes(nameOf(each.row));
  }
  return groups;
}
