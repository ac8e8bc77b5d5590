/** The loaded pages of a long list, and how a refetched page is merged with its neighbours. */

export interface Leaf<Row> {
  /** The cursor that fetched this page, or null for the first. */
  readonly cursor: string | null;
  readonly rows: readonly Row[];
  /** The cursor of the next page, or null for the last. */
  readonly next: string | null;
}

/**
 * Replaces the page that has the same cursor as `read`. If `read` overlaps the next page, it is cut there. Otherwise rows may
 * be missing between them, so all later pages are dropped until the user scrolls there again.
 */
export function renew<Row>(
  leaves: readonly Leaf<Row>[],
  read: Leaf<Row>,
  keyOf: (row: Row) => string,
): readonly Leaf<Row>[] {
  const index = leaves.findIndex(({ cursor }) => cursor === read.cursor);
  if (index < 0) return [...leaves, read];
  const before = leaves.slice(0, index);
  const after = leaves.slice(index + 1);
  const keys = new Set(after[0]?.rows.map(keyOf));
  const cut = read.rows.findIndex((row) => keys.has(keyOf(row)));
  if (cut < 0) return [...before, read];
  return [...before, { ...read, rows: read.rows.slice(0, cut), next: after[0]?.cursor ?? null }, ...after];
}
