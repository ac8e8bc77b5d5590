/** A reader's view of a page of stored output. */
import { DEPTH_FORWARDED_MAX, contentTypes } from '../../wire/encoding/codec.ts';
import { ChunkTextSchema, type StoredOutputPage, type WrittenPiece } from '../../wire/messages/output.ts';
import { validatorFor } from '../../wire/validation/validator.ts';

export type StoredAttempt = StoredOutputPage['attempts'][number];

const validator = validatorFor(ChunkTextSchema, DEPTH_FORWARDED_MAX + 1);
const headers = { 'Content-Type': contentTypes.json };

/** The leader stores a chunk unread, so one that is not valid is left out, and becomes a gap. */
export function piecesOf({ chunks, withdrawn = [] }: StoredAttempt): WrittenPiece[] {
  const pieces: WrittenPiece[] = [];
  for (const text of chunks) {
    const admitted = validator.admit(Buffer.from(text), headers);
    for (const item of admitted.kind === 'ok' ? admitted.value : []) {
      const marked = withdrawn.includes(item.try ?? 0) ? { ...item, isWithdrawn: true } : item;
      if ('kind' in marked) pieces.push(marked);
      else {
        const { values, number, ...common } = marked;
        values.forEach((value, i) => pieces.push({ kind: 'value', number: number + i, value, ...common }));
      }
    }
  }
  return pieces;
}
