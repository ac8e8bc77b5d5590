/** The latest pieces of one attempt, as JSON text, and the end of its log. */
import { bytesInMessage } from '../../domain/base/sizes.ts';
import { LOG_TAIL_BYTES, type OutputChunk } from '../../domain/output/records.ts';
import { detached, lastBytes } from '../../lib/cut-text.ts';
import { valueJsonOf, type EncodedPiece } from './encode-piece.ts';
import { Tries, type Try } from './tries.ts';

/** A small piece counts as this much, which bounds the number of pieces and so their overhead. */
const PIECE_BYTES_MIN = 16;

interface KeptPiece extends EncodedPiece {
  readonly of: Try | null;
}

export class AttemptBuffer {
  readonly id: string;
  readonly attempt: number;
  readonly tries = new Tries();
  /** Number of pieces written, including those that have been evicted. */
  count = 0;
  bytes = 0;
  /** The pieces up to this number have been published, or skipped. */
  published = 0;
  unpublishedBytes = 0;
  /** The pieces up to this number have been sent to be stored, or evicted before that. */
  stored = 0;
  /** The latest tries that were withdrawn after some of their pieces had been sent. */
  withdrawn: readonly number[] = [];
  /** Evicted pieces leave holes before `#start`, which are removed in bulk. */
  #pieces: (KeptPiece | null)[] = [];
  #start = 0;
  #log = '';

  constructor(id: string, attempt: number) {
    this.id = id;
    this.attempt = attempt;
  }

  /** Null if nothing was logged. */
  get logTail(): string | null {
    return this.#log === '' ? null : lastBytes(this.#log.slice(0, -1), LOG_TAIL_BYTES);
  }

  /** Returns the bytes that it takes. */
  add({ members, bytes }: EncodedPiece, of: Try | null): number {
    const counted = Math.max(bytes, PIECE_BYTES_MIN);
    this.#pieces.push({ members, bytes: counted, of });
    this.count += 1;
    this.bytes += counted;
    this.unpublishedBytes += counted + bytesInMessage.piece;
    return counted;
  }

  /** Counts pieces that were never here, so that readers get a gap. Evicts the earlier ones, and returns the bytes freed. */
  skip(count: number): number {
    const freed = this.trim(0);
    this.count += count;
    this.published = this.count;
    this.tries.wrote(null, this.count);
    return freed;
  }

  addLogLine(line: string): void {
    this.#log += `${line}\n`;
    if (this.#log.length > 2 * LOG_TAIL_BYTES) this.#log = detached(this.#log.slice(-LOG_TAIL_BYTES - 2));
  }

  /** Evicts the oldest pieces until at most `bytesMax` remain. Returns the bytes freed. */
  trim(bytesMax: number): number {
    const before = this.bytes;
    while (this.bytes > bytesMax) {
      this.bytes -= this.#pieces[this.#start]?.bytes ?? this.bytes;
      this.#pieces[this.#start++] = null;
    }
    if (2 * this.#start > this.#pieces.length) {
      this.#pieces = this.#pieces.slice(this.#start);
      this.#start = 0;
    }
    return before - this.bytes;
  }

  /** The oldest pieces after a number as a JSON array: as many as fit, and at least one. `last` is the number of the last. */
  page(after: number, bytesMax: number): { readonly json: string; readonly last: number } {
    const offset = this.count - this.#pieces.length;
    const texts: string[] = [];
    let index = Math.max(this.#start, after - offset);
    for (let bytes = 0; index < this.#pieces.length; index += 1) {
      const piece = this.#pieces[index] as KeptPiece;
      bytes += piece.bytes + bytesInMessage.piece;
      if (texts.length > 0 && bytes > bytesMax) break;
      texts.push(`{"number":${offset + index + 1},${piece.members}${tryMembers(piece.of)}}`);
    }
    return { json: `[${texts.join(',')}]`, last: offset + index };
  }

  /** The next pieces to store: as many as fit, and at least one. Values of one try share their other fields, since tokens are short. */
  takeChunk(bytesMax: number): OutputChunk | null {
    const offset = this.count - this.#pieces.length;
    const start = Math.max(this.#start, this.stored - offset);
    let [index, text, bytes] = [start, '', 0];
    /** The try of the open run of values. */
    let run: Try | null | undefined;
    for (; index < this.#pieces.length; index += 1) {
      const piece = this.#pieces[index] as KeptPiece;
      const value = valueJsonOf(piece);
      const continues = value !== null && run === piece.of;
      bytes += piece.bytes + (continues ? 1 : bytesInMessage.piece);
      if (index > start && bytes > bytesMax) break;
      if (continues) {
        text += `,${value}`;
        continue;
      }
      text += `${run === undefined ? '' : ']}'},{"number":${offset + index + 1}${tryMembers(piece.of)},`;
      text += value === null ? `${piece.members}}` : `"values":[${value}`;
      run = value === null ? undefined : piece.of;
    }
    if (index === start) return null;
    this.stored = offset + index;
    const chunk = {
      from: offset + start + 1,
      to: this.stored,
      text: `[${text.slice(1)}${run === undefined ? '' : ']}'}]`,
    };
    return this.withdrawn.length === 0 ? chunk : { ...chunk, withdrawn: this.withdrawn };
  }
}

function tryMembers(of: Try | null): string {
  if (of === null) return '';
  return `,"try":${of.first}${of.isWithdrawn ? ',"isWithdrawn":true' : ''}`;
}
