/**
 * The pieces in a reader's memory: those that it has not delivered yet, and the latest delivered ones, which it must repeat if a step
 * withdraws pieces between them.
 */
import { bytesInMemory } from '../../domain/base/sizes.ts';
import { getOrMake } from '../../lib/get-or-make.ts';
import type { WrittenPiece } from '../../wire/messages/output.ts';
import type { OutputPosition } from './pieces.ts';

/** An attempt and its agent. Only the pieces from the attempt's own agent count, and the broker's permissions enforce the sender. */
export interface PieceSource {
  readonly agent: string;
  readonly attempt: number;
}

interface Entry {
  readonly piece: WrittenPiece;
  readonly bytes: number;
}

interface Undelivered {
  readonly attempt: number;
  readonly entries: Map<number, Entry>;
  highest: number;
}

export class HeldPieces {
  readonly #bytesMax: number;
  readonly #undelivered = new Map<string, Undelivered>();
  /** Of the current attempt, in order, from the first piece of a step on. */
  #delivered: Entry[] = [];
  #deliveredBytes = 0;
  #undeliveredBytes = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  get isFull(): boolean {
    return this.#undeliveredBytes + this.#deliveredBytes > this.#bytesMax;
  }

  /** Ignores the pieces up to `position`. */
  add(
    source: PieceSource,
    pieces: readonly WrittenPiece[],
    messageBytes: number,
    position: OutputPosition,
  ): void {
    if (source.attempt < position.attempt) return;
    const bytes = bytesInMemory.heldPiece + Math.round(messageBytes / pieces.length);
    const delivered = source.attempt === position.attempt ? position.number : 0;
    for (const piece of pieces) if (piece.number > delivered) this.#put(source, { piece, bytes });
  }

  /** Returns the piece for delivery, if it is here. */
  take(source: PieceSource, number: number): WrittenPiece | undefined {
    const entries = this.#undelivered.get(keyOf(source))?.entries;
    const entry = entries?.get(number);
    if (entry === undefined) return undefined;
    entries?.delete(number);
    this.#undeliveredBytes -= entry.bytes;
    if (entry.piece.try !== undefined || this.#delivered.length > 0) this.#remember(entry);
    return entry.piece;
  }

  /** Makes the delivered pieces after a number available again. */
  rewind(source: PieceSource, number: number): void {
    while ((this.#delivered.at(-1)?.piece.number ?? 0) > number) {
      const entry = this.#delivered.pop() as Entry;
      this.#deliveredBytes -= entry.bytes;
      this.#put(source, entry);
    }
  }

  highest(source: PieceSource): number {
    return this.#undelivered.get(keyOf(source))?.highest ?? 0;
  }

  /** The lowest number above `number` that is here, or Infinity. */
  lowestAfter(source: PieceSource, number: number): number {
    let lowest = Infinity;
    for (const each of this.#undelivered.get(keyOf(source))?.entries.keys() ?? [])
      if (each > number && each < lowest) lowest = each;
    return lowest;
  }

  /** Drops the pieces of earlier attempts. */
  enter(attempt: number): void {
    this.#delivered = [];
    this.#deliveredBytes = 0;
    for (const [key, held] of this.#undelivered) {
      if (held.attempt >= attempt) continue;
      for (const { bytes } of held.entries.values()) this.#undeliveredBytes -= bytes;
      this.#undelivered.delete(key);
    }
  }

  #put(source: PieceSource, entry: Entry): void {
    const { number } = entry.piece;
    const held = getOrMake(this.#undelivered, keyOf(source), (): Undelivered => ({
      attempt: source.attempt,
      entries: new Map(),
      highest: 0,
    }));
    if (held.entries.has(number)) return;
    held.entries.set(number, entry);
    held.highest = Math.max(held.highest, number);
    this.#undeliveredBytes += entry.bytes;
  }

  /** Delivered pieces take up to half of the memory. The oldest are dropped in bulk. */
  #remember(entry: Entry): void {
    this.#delivered.push(entry);
    this.#deliveredBytes += entry.bytes;
    if (this.#deliveredBytes <= this.#bytesMax / 2) return;
    for (const { bytes } of this.#delivered.splice(0, Math.ceil(this.#delivered.length / 4)))
      this.#deliveredBytes -= bytes;
  }
}

function keyOf({ agent, attempt }: PieceSource): string {
  return `${attempt} ${agent}`;
}
