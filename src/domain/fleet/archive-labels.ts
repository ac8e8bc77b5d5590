/** What the Bloom filter of a block knows of its runs. Index records hold hashes of these texts, so changing one needs a new ledger format. */
import type { ArchiveRow } from '../archive/rows.ts';
import { groupOf, kindScopeOf } from '../limits/scopes.ts';
import { tagsOf } from '../tags/tags.ts';
import { taskOfRow } from './archived-runs.ts';

/** A tag must be in its normal form. A group may also be a kind of groups, such as `tenant:*`. */
export type Label = `${'tag' | 'group' | 'parent'}:${string}`;

export function labelsOf(row: ArchiveRow): Label[] {
  if (row.kind !== 'run') return [];
  const task = taskOfRow(row);
  const [group, parent] = [groupOf(task.spec), task.spec.parent?.id];
  const labels = tagsOf(task).map((tag): Label => `tag:${tag}`);
  if (group !== undefined) labels.push(`group:${group}`, `group:${kindScopeOf(group)}`);
  if (parent !== undefined) labels.push(`parent:${parent}`);
  return labels;
}
