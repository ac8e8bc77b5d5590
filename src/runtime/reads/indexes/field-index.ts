/** The indexed fields of the tasks that have any. A query compares those of one type, and decompresses no task. */
import {
  indexOf,
  isIndexed,
  type StoredIndexValue,
  type TaskIndex,
} from '../../../domain/base/task-index.ts';
import { CompressedTask } from '../../../domain/base/task-store.ts';
import { typeOf, type StoredTask } from '../../../domain/fleet/task-table.ts';
import { matchesWhere, type ResolvedWhere } from '../../../domain/tasks/where.ts';
import { Bitmap } from '../../../lib/bitmap.ts';
import { BlockMap } from '../../../lib/block-map.ts';
import { getOrMake } from '../../../lib/get-or-make.ts';
import { FieldTable } from './field-table.ts';

interface Query {
  readonly type: string;
  readonly where: ResolvedWhere;
  readonly matching: Bitmap;
  readonly unindexed: Bitmap;
}

/** An open list and a bulk change repeat their query many times, so this many of the latest are kept up to date. */
const QUERIES_KEPT = 4;

export class FieldIndex {
  /** By type, the ordinals of the tasks whose index has an error. */
  readonly failing = new Map<string, Set<number>>();
  /** False until a task has an index, or a query needs one. Until then, `update` changes nothing for a task without one. */
  isInUse = false;
  /** By ordinal. */
  readonly #indexes = new BlockMap<TaskIndex>();
  readonly #fields = new Map<string, Set<string>>();
  /** By type, and then by `shapeOf`. An index with an error is in none. */
  readonly #tables = new Map<string, Map<string, FieldTable>>();
  readonly #queries = new Map<string, Query>();

  update(task: StoredTask): void {
    const index = task instanceof CompressedTask ? task.columns?.index : indexOf(task);
    if (index === undefined && !this.isInUse) return;
    this.isInUse = true;
    const [{ ordinal }, type] = [task, typeOf(task)];
    if (index !== this.#indexes.get(ordinal)) {
      this.drop(ordinal, type);
      if (index !== undefined) this.#add(ordinal, type, index);
    }
    for (const query of this.#queries.values()) if (query.type === type) classify(query, ordinal, index);
  }

  drop(ordinal: number, type: string): void {
    if (!this.isInUse) return;
    const index = this.#indexes.get(ordinal);
    if (index !== undefined && index.error === undefined) {
      const [tables, shape] = [this.#tables.get(type), shapeOf(index)];
      const table = tables?.get(shape);
      table?.remove(ordinal);
      if (table?.members.count === 0) tables?.delete(shape);
    }
    this.#indexes.delete(ordinal);
    const failing = this.failing.get(type);
    if (failing?.delete(ordinal) === true && failing.size === 0) this.failing.delete(type);
    for (const { matching, unindexed } of this.#queries.values()) {
      matching.clear(ordinal);
      unindexed.clear(ordinal);
    }
  }

  /** Adds the values that the selected tasks have in this field to the counts. */
  countBy(type: string, field: string, selected: Bitmap, counts: Map<StoredIndexValue, number>): void {
    for (const table of this.#tables.get(type)?.values() ?? []) table.count(field, selected, counts);
  }

  /** The fields that tasks of this type have had. */
  fieldsOf(type: string): Iterable<string> {
    return this.#fields.get(type) ?? [];
  }

  /** `ofType` has all tasks of the type. */
  query(type: string, ofType: Bitmap, where: ResolvedWhere): Pick<Query, 'matching' | 'unindexed'> {
    this.isInUse = true;
    const key = JSON.stringify([type, where]);
    let query = this.#queries.get(key);
    if (query === undefined) {
      query = { type, where, matching: new Bitmap(), unindexed: new Bitmap() };
      query.unindexed.setCommon([ofType]);
      for (const table of this.#tables.get(type)?.values() ?? []) {
        if (!isIndexed(table.sample, where)) continue;
        query.unindexed.clearAll(table.members);
        table.select(where.conditions, query.matching);
      }
    }
    this.#queries.delete(key);
    this.#queries.set(key, query);
    const [oldest = key] = this.#queries.keys();
    if (this.#queries.size > QUERIES_KEPT) this.#queries.delete(oldest);
    return query;
  }

  #add(ordinal: number, type: string, index: TaskIndex): void {
    this.#indexes.set(ordinal, index);
    const fields = getOrMake(this.#fields, type, () => new Set<string>());
    for (const field in index.values) fields.add(field);
    if (index.error !== undefined) getOrMake(this.failing, type, () => new Set<number>()).add(ordinal);
    else {
      const tables = getOrMake(this.#tables, type, () => new Map<string, FieldTable>());
      getOrMake(tables, shapeOf(index), () => new FieldTable(index)).add(ordinal, index);
    }
  }
}

function shapeOf({ version, values }: TaskIndex): string {
  return `${version} ${Object.keys(values).join()}`;
}

function classify(
  { where, matching, unindexed }: Query,
  ordinal: number,
  index: TaskIndex | undefined,
): void {
  if (matchesWhere(index, where)) matching.set(ordinal);
  else matching.clear(ordinal);
  if (isIndexed(index, where)) unindexed.clear(ordinal);
  else unindexed.set(ordinal);
}
