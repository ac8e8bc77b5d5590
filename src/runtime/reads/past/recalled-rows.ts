/** Reads the cold rows that a stretch of the ledger has recalled. */
import type { ColdRow } from '../../../domain/archive/rows.ts';
import { entryOf } from './entry-cache.ts';
import { piecesOf, type PastSource, type Sequences } from './source.ts';

/** In their order. Throws `Shortened`. */
export async function* recallsIn(source: PastSource, range: Sequences): AsyncGenerator<ColdRow, void> {
  let next = range.from;
  for await (const piece of next > range.to ? [] : piecesOf(source, range))
    for (const data of piece) {
      for (const event of entryOf(data, next).events)
        if (event.type === 'archive.recalled' && event.row.kind === 'cold') yield event.row;
      next += 1;
    }
}
