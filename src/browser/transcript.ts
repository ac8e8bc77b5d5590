/** A conversation as the output of its tasks gives it: questions, each with the chunks of its answer, less what was withdrawn. */
import type { RemotePiece } from './remote-task.ts';

/** A chunk of the AI SDK's UI message stream. */
export interface UiChunk {
  readonly type: string;
  readonly id?: string;
  readonly delta?: string;
  readonly toolCallId?: string;
  readonly data?: unknown;
  readonly inputTextDelta?: string;
  readonly input?: unknown;
  readonly finishReason?: string;
  readonly providerExecuted?: boolean;
  /** Conclave's own fields: of a tool call, and of a question. */
  readonly runsInPage?: boolean;
  readonly replaces?: string;
  readonly isEditable?: boolean;
}

export interface Message {
  readonly id: string;
  readonly role: string;
  readonly parts: readonly object[];
  readonly metadata?: unknown;
}

export interface TurnStart {
  /** Of the turn. It is also the id of the question, unless the turn replaces another. */
  readonly id: string;
  readonly question: Message;
  /** For an edit or a regeneration: the turn that first had this question. That turn and all since then leave the conversation. */
  readonly replaces?: string | undefined;
}

export interface Turn extends TurnStart {
  readonly isEditable: boolean;
  /** The first is the one that brought the question. It only grows: a turn that loses chunks is replaced by another object. */
  readonly written: Written[];
  isDone: boolean;
  /** It had ended when the page loaded it. */
  isPast?: boolean;
}

export interface EndedTurn {
  readonly task: string;
  readonly chunks: readonly UiChunk[];
}

/** The answer of the route `turns`, whose schema describes the fields. */
export interface TurnsPage {
  readonly task_id: string | null;
  readonly turns: readonly EndedTurn[];
  readonly pieces: readonly RemotePiece[];
  readonly queued: readonly Message[];
  readonly after: string | null;
  readonly next_cursor: string | null;
}

/** The chunk by which the task asks the pages to run a tool. */
export const TOOL_REQUEST = 'data-tool-request';

interface Written {
  readonly task?: string;
  readonly attempt: number;
  readonly number: number;
  readonly value: UiChunk;
}

/** What `conclave/ai` writes, and the handler's own data parts. Other output is not for the chat. */
const CHUNK = /^(start|finish|error|abort)$|^(start|finish|text|reasoning|tool|source|data|message)-|^file$/;

export class Transcript {
  readonly turns: Turn[] = [];

  /** Returns whether the piece changes anything. */
  take(piece: RemotePiece): boolean {
    if (piece.kind === 'gap') return false;
    if (piece.kind === 'restart') {
      const { task, attempt, kept } = piece;
      return this.#withdraw(
        (each) =>
          each.task === task && (each.attempt === attempt ? each.number > kept : each.attempt > attempt),
      );
    }
    const chunk = piece.value as UiChunk | null;
    if (typeof chunk?.type !== 'string' || !CHUNK.test(chunk.type)) return false;
    const written = piece as Written;
    const turn = this.turns.at(-1);
    if (chunk.type === 'data-question') {
      if (!Array.isArray((chunk.data as Message | undefined)?.parts)) return false;
      if (turn !== undefined) turn.isDone = true;
      this.turns.push(turnFrom([written]));
      return true;
    }
    if (turn?.isDone !== false) return false;
    // No `restart` follows the last try of a model call.
    const round =
      chunk.type === 'error' ? turn.written.findLastIndex(({ value }) => value.type.endsWith('-step')) : -1;
    if (turn.written[round]?.value.type === 'start-step')
      this.turns.splice(-1, 1, {
        ...turn,
        written: [...turn.written.slice(0, round), written],
        isDone: true,
      });
    else {
      turn.written.push(written);
      turn.isDone = chunk.type === 'finish' || chunk.type === 'error';
    }
    return true;
  }

  /** Adds earlier turns. Only a fresh retry can still withdraw them, and that takes everything from its task's first piece on. */
  prepend(earlier: readonly EndedTurn[]): void {
    const turns = earlier.map(({ task, chunks }) =>
      turnFrom(chunks.map((value) => ({ task, attempt: 1, number: 1, value }))),
    );
    this.turns.unshift(...turns.map((turn) => ({ ...turn, isDone: true, isPast: true })));
  }

  #withdraw(isWithdrawn: (written: Written) => boolean): boolean {
    for (let hasChanged = false; ; hasChanged = true) {
      const turn = this.turns.pop();
      if (turn === undefined) return hasChanged;
      const written = turn.written.filter((each) => !isWithdrawn(each));
      const isWhole = written.length === turn.written.length;
      if (written.length === 0) continue;
      this.turns.push(isWhole ? turn : { ...turn, written, isDone: false, isPast: false });
      return hasChanged || !isWhole;
    }
  }
}

function turnFrom(written: Written[]): Turn {
  const { data, replaces, isEditable = false } = (written[0] as Written).value;
  const { id } = data as Message;
  return {
    id,
    question: { ...(data as Message), id: replaces ?? id },
    replaces,
    isEditable,
    written,
    isDone: false,
  };
}

/** The turns that no later one has replaced. It works from the end, and so is right while earlier turns are still being loaded. */
export function unreplaced<Each extends TurnStart>(turns: readonly Each[]): Each[] {
  const kept: Each[] = [];
  let skippedUpTo: string | undefined;
  for (const turn of [...turns].reverse()) {
    if (skippedUpTo === undefined) {
      kept.push(turn);
      skippedUpTo = turn.replaces;
    } else if (turn.id === skippedUpTo) skippedUpTo = undefined;
  }
  return kept.reverse();
}

/** The answer so far, with consecutive deltas joined. */
export function chunksIn(turn: Pick<Turn, 'written'> | undefined): UiChunk[] {
  return joined(turn?.written ?? [], () => true).map(({ value }) => value);
}

/** Like `chunksIn`, but a `restart` still finds its place: deltas with consecutive numbers come from one try, and are withdrawn together. */
export function piecesIn({ written }: Turn): RemotePiece[] {
  return joined(written, (a, b) => a.attempt === b.attempt && a.number + 1 === b.number) as RemotePiece[];
}

function joined(
  written: readonly Written[],
  mayJoin: (earlier: Written, later: Written) => boolean,
): Written[] {
  const result: Written[] = [];
  for (const each of written) {
    const last = result.at(-1);
    const { type, id, toolCallId } = each.value;
    const field = type === 'tool-input-delta' ? 'inputTextDelta' : 'delta';
    const isSamePart =
      last?.value.type === type && last.value.id === id && last.value.toolCallId === toolCallId;
    const text = isSamePart && mayJoin(last, each) ? last.value[field] : undefined;
    if (text === undefined) result.push(each);
    else
      result[result.length - 1] = {
        ...each,
        value: { ...last?.value, ...each.value, [field]: text + (each.value[field] ?? '') },
      };
  }
  return result;
}

/** The calls for whose result the task waits, each with the type of the message that gives it. */
export function toolRequestsIn(turn: Turn | undefined): { type: string; toolCall: UiChunk }[] {
  const calls = new Map<unknown, UiChunk>();
  const open = new Map<unknown, { type: string; toolCall: UiChunk }>();
  for (const { value } of turn?.isDone === false ? turn.written : []) {
    if (value.type === 'tool-input-available') calls.set(value.toolCallId, value);
    if (value.type.startsWith('tool-output')) open.delete(value.toolCallId);
    if (value.type !== TOOL_REQUEST) continue;
    const { type, toolCallId, input } = value.data as UiChunk;
    const call = calls.get(toolCallId);
    if (call !== undefined) open.set(toolCallId, { type, toolCall: { ...call, input } });
  }
  return [...open.values()];
}

/** A filter for one answer. After a gap in the output, the SDK would fail at a chunk whose part it has not seen begin. */
export function wellFormed(): (chunk: UiChunk) => boolean {
  const begun = new Set<string>();
  return ({ type, id, toolCallId }) => {
    const [kind, what] = type.split('-');
    if (kind !== 'text' && kind !== 'reasoning' && kind !== 'tool') return type !== 'data-question';
    const part = `${kind} ${toolCallId ?? id}`;
    if (what === 'start' || (what === 'input' && type !== 'tool-input-delta')) begun.add(part);
    return what === 'end' ? begun.delete(part) : begun.has(part);
  };
}
