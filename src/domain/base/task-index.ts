/** The indexed fields of a task: what its type's `index` has made of its state, stored in the same write as that state. */

export const INDEX_FIELDS_MAX = 8;
export const INDEX_TEXT_MAX = 128;
export const INDEX_ERROR_MAX = 200;
export const INDEX_FIELD_PATTERN = /^[A-Za-z][A-Za-z0-9_]{0,31}$/;

/** A date is its milliseconds since 1970. */
export type StoredIndexValue = string | number | boolean | null;

export type IndexValues = Readonly<Record<string, StoredIndexValue>>;

export interface TaskIndex {
  /** Of the handler that has computed the values. Another version may mean something else by a field. */
  readonly version: number;
  /** Empty if there is an `error`. */
  readonly values: IndexValues;
  /** Why a field has no value. */
  readonly error?: string;
}

/** What an index must have to answer a query. Without a version, the fleet does not know the type's current one. */
export interface IndexNeed {
  readonly fields: readonly string[];
  readonly version: number | undefined;
}

export function indexOf({
  durable,
}: {
  readonly durable?: { readonly index?: TaskIndex | undefined } | undefined;
}): TaskIndex | undefined {
  return durable?.index;
}

export function isIndexed(index: TaskIndex | undefined, { fields, version }: IndexNeed): index is TaskIndex {
  if (index === undefined || index.error !== undefined) return false;
  if (version !== undefined && index.version !== version) return false;
  return fields.every((field) => Object.hasOwn(index.values, field));
}

export function isSameIndex(a: TaskIndex, b: TaskIndex | undefined): boolean {
  return a.version === b?.version && a.error === b.error && areSameValues(a.values, b.values);
}

/** Such as `site="north", firmware=2`. */
export function indexText(values: IndexValues): string {
  return Object.entries(values)
    .map(([field, value]) => `${field}=${JSON.stringify(value)}`)
    .join(', ');
}

export function areSameValues(a: IndexValues, b: IndexValues): boolean {
  if (a === b) return true;
  const fields = Object.keys(a);
  return fields.length === Object.keys(b).length && fields.every((field) => a[field] === b[field]);
}
