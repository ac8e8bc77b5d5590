/** A conversation as the output of its tasks gives it: questions, each with the chunks of its answer, less what was withdrawn. */
import type { RemotePiece } from './remote-task.ts';

/** A chunk of the AI SDK's UI message stream. */
export interface UiChunk {
  readonly type: string;
  readonly id?: string;
  readonly delta?: string;
  readonly toolCallId?: string;
  readonly data?: unknown;
  readonly errorText?: string;
}

export interface Message {
  readonly id: string;
}

export interface Turn {
  readonly question: Message;
  /** The first is the one that brought the question. */
  readonly written: Written[];
  isDone: boolean;
}

interface Written {
  readonly task?: string;
  readonly attempt: number;
  readonly number: number;
  readonly value: UiChunk;
}

/** What `conclave/ai` writes, and the handler's own data parts. Other output is not for the chat. */
const CHUNK = /^(start|finish|error)$|^(start|finish|text|reasoning|tool|source|data|message)-|^file$/;

export class Transcript {
  readonly turns: Turn[] = [];

  /** Returns the chunk that the piece adds to the last turn, `rewritten` if it takes chunks away, or null if nothing changes. */
  take(piece: RemotePiece): UiChunk | 'rewritten' | null {
    if (piece.kind === 'gap') return null;
    if (piece.kind === 'restart') {
      const { task, attempt, kept } = piece;
      const isWithdrawn = (each: Written): boolean =>
        each.task === task && (each.attempt === attempt ? each.number > kept : each.attempt > attempt);
      return this.#withdraw(isWithdrawn) ? 'rewritten' : null;
    }
    const chunk = piece.value as UiChunk | null;
    if (typeof chunk?.type !== 'string' || !CHUNK.test(chunk.type)) return null;
    const written = { ...piece, value: chunk };
    const turn = this.turns.at(-1);
    if (chunk.type === 'data-question') {
      if (turn !== undefined) turn.isDone = true;
      this.turns.push({ question: chunk.data as Message, written: [written], isDone: false });
      return chunk;
    }
    if (turn?.isDone !== false) return null;
    // No `restart` follows the last try of a model call.
    const round = turn.written.findLastIndex(({ value }) => value.type.endsWith('-step'));
    const isCut = chunk.type === 'error' && turn.written[round]?.value.type === 'start-step';
    if (isCut) turn.written.length = round;
    turn.written.push(written);
    turn.isDone = chunk.type === 'finish' || chunk.type === 'error';
    return isCut ? 'rewritten' : chunk;
  }

  #withdraw(isWithdrawn: (written: Written) => boolean): boolean {
    for (let hasChanged = false; ; hasChanged = true) {
      const turn = this.turns.pop();
      if (turn === undefined) return hasChanged;
      const written = turn.written.filter((each) => !isWithdrawn(each));
      const isWhole = written.length === turn.written.length;
      if (written.length === 0) continue;
      this.turns.push(isWhole ? turn : { ...turn, written, isDone: false });
      return hasChanged || !isWhole;
    }
  }
}

/** The answer so far, with consecutive deltas joined, because the SDK renders after each chunk. */
export function chunksIn(turn: Turn | undefined): UiChunk[] {
  const chunks: UiChunk[] = [];
  for (const { value } of turn?.written ?? []) {
    const last = chunks.at(-1);
    if (last?.delta !== undefined && last.type === value.type && last.id === value.id)
      chunks[chunks.length - 1] = { ...last, delta: last.delta + (value.delta ?? '') };
    else chunks.push(value);
  }
  return chunks;
}

/** A filter for one answer. After a gap in the output, the SDK would fail at a chunk whose part it has not seen begin. */
export function wellFormed(): (chunk: UiChunk) => boolean {
  const begun = new Set<string>();
  return ({ type, id, toolCallId }) => {
    const [kind, what] = type.split('-');
    if (kind !== 'text' && kind !== 'reasoning' && kind !== 'tool') return type !== 'data-question';
    const part = `${kind} ${toolCallId ?? id}`;
    if (what === 'start' || what === 'input') begun.add(part);
    return what === 'end' ? begun.delete(part) : begun.has(part);
  };
}
