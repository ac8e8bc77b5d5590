/**
 * Idempotency keys as rows of the archive. A key may leave the state once its work has ended for good or, if it is that of a message,
 * once the message has ended. Its answer goes with it. Nothing renews a row, so its lifetime is judged whenever it is read, by the rules
 * of `keys/key-lifetimes.ts` and with the records of `keys/key-recipients.ts`.
 */
import { assert } from '../../lib/assert.ts';
import { addKeyedAnswer, isTicketUsed } from '../answers/answer-tables.ts';
import { largeBytesOf, type StoredAnswer } from '../answers/answers-model.ts';
import { idsIn } from '../base/id-runs.ts';
import type { FleetState, Remembered } from '../base/state.ts';
import { KEYED_MESSAGES_KEPT } from '../base/workflow-bounds.ts';
import {
  isOpen,
  isStillNeeded,
  messageOf,
  removeKey,
  restoreKey,
  recipientOf,
} from '../keys/key-lifetimes.ts';
import { addKeyRecipient, keyRecipientOf, phaseOf } from '../keys/key-recipients.ts';
import { arrivalTime } from '../restores/hold.ts';
import type { Block } from './archive-model.ts';
import type { KeyRow } from './rows.ts';
import { lifeEndOf, OF_SUBMITS } from '../keys/lasting-keys.ts';

/**
 * Keys that end alike share blocks. A caller's own key with an open recipient has the type of that task, and the others have
 * `OF_SUBMITS` or one of these. The type of a task has no spaces.
 */
const OF_ENDED_WORK = 'ended work';
const FROM_PAGES = 'from pages';

/** Whether nothing can extend the keys of this block, so that all have expired at its `keptTo`. */
export function hasFixedExpiry({ type }: Pick<Block, 'type'>): boolean {
  return type === OF_ENDED_WORK || type === OF_SUBMITS;
}

/** Whether the block has keys that outlast their window. */
export function hasLastingKeys({ kind, type }: Block): boolean {
  return kind === 'key' && type !== OF_ENDED_WORK && type !== FROM_PAGES;
}

/** Null if the key must stay in memory, or is not there. */
export function rowOfKey(state: FleetState, key: string): KeyRow | null {
  const remembered = state.keys.get(key);
  if (remembered?.windowMs === undefined) return null;
  const type = typeOf(state, remembered);
  if (type === null) return null;
  const ticket = remembered.receipts?.[0]?.ticket;
  const answer = keyedAnswerOf(state, remembered);
  const isUndelivered = ticket !== undefined && answer === undefined && isTicketUsed(state, ticket);
  if (isUndelivered || (answer !== undefined && largeBytesOf(answer) > 0)) return null;
  const { ended, expiresAt, windowMs } = remembered;
  const endedAt = ended === undefined || type === OF_ENDED_WORK ? expiresAt - windowMs : ended.at;
  const row: KeyRow = {
    kind: 'key',
    type,
    endedAt,
    keptUntil: type === OF_SUBMITS ? lifeEndOf(remembered) : endedAt + windowMs,
    key,
    remembered,
  };
  return answer === undefined ? row : { ...row, answer };
}

/** Null while the key's work is open, or can be retried. */
function typeOf(state: FleetState, remembered: Remembered): string | null {
  const { tasks, proposal, ended, isGenerated, isLasting } = remembered;
  const ofEnded = isLasting === true ? OF_SUBMITS : OF_ENDED_WORK;
  if (proposal !== null) return isOpen(state, remembered) ? null : ofEnded;
  const message = messageOf(remembered);
  const ids = message === undefined ? idsIn(tasks) : [message.id];
  if (ids.every((id) => phaseOf(state, id) === 'ended')) return ofEnded;
  if (ended === undefined || message === undefined) return null;
  return isGenerated === true ? FROM_PAGES : ended.type;
}

function keyedAnswerOf({ keyedAnswers }: FleetState, { receipts }: Remembered): StoredAnswer | undefined {
  const ticket = receipts?.[0]?.ticket;
  return ticket === undefined ? undefined : keyedAnswers.byTicket.get(ticket);
}

/** Whether `rowOfKey` would make the same row now. Keys and answers are replaced, never changed in place. */
export function isCurrentKey(state: FleetState, { key, type, remembered, answer }: KeyRow): boolean {
  const current = rowOfKey(state, key);
  return current?.remembered === remembered && current.answer === answer && current.type === type;
}

/** Takes the keys of a new block out of the state. One that has expired at the start of this entry is gone already. */
export function archiveKeys(state: FleetState, block: Block, keys: readonly string[]): void {
  for (const key of keys) {
    const remembered = state.keys.get(key);
    if (remembered?.windowMs === undefined) continue;
    const recipient = hasFixedExpiry(block) ? keyedAnswerOf(state, remembered) : messageOf(remembered);
    if (recipient !== undefined) addKeyRecipient(state, recipient.id, remembered.windowMs);
    removeKey(state, key, remembered);
  }
}

/** What is left of a row at ledger time `at`: null if its key has expired, and no answer if its recipient was deleted. */
export function keptKey(state: FleetState, row: KeyRow, at: number): KeyRow | null {
  const until = Math.max(expiryOf(state, row, at), lifeEndOf(row.remembered));
  if (until <= arrivalTime(state, at) && !isOpen(state, row.remembered)) return null;
  const { answer, ...withoutAnswer } = row;
  return answer !== undefined && keyRecipientOf(state, answer.id)?.isDeleted === true ? withoutAnswer : row;
}

/** The row for the event of its recall. An answer that is no longer kept may have been deleted, and must not enter the ledger again. */
export function rowToRecall(state: FleetState, row: KeyRow): KeyRow {
  const { answer: _, ...withoutAnswer } = row;
  return keptKey(state, row, state.at) ?? withoutAnswer;
}

/** The end of the key's window, with the restarts that it has missed in the archive. */
function expiryOf(state: FleetState, row: KeyRow, at: number): number {
  const { expiresAt, windowMs = 0, isGenerated } = row.remembered;
  const message = hasFixedExpiry(row) ? undefined : messageOf(row.remembered);
  const restart = message && keyRecipientOf(state, message.id)?.restart;
  if (message === undefined || restart === undefined) return expiresAt;
  const wasLasting = isGenerated !== true && restart.numbered - message.number < KEYED_MESSAGES_KEPT;
  if (!wasLasting && expiresAt <= restart.since) return expiresAt;
  const task = recipientOf(state, message);
  const isNeeded = task !== undefined && isStillNeeded(state, task, message.number);
  return Math.max(expiresAt, (isNeeded ? at : restart.at) + windowMs);
}

/** Puts what is left of a row back into the state. */
export function recallKey(state: FleetState, row: KeyRow): void {
  const kept = keptKey(state, row, state.at);
  if (kept === null) return;
  const { key, remembered, answer } = kept;
  assert(!state.keys.has(key), 'a recalled key is in memory');
  restoreKey(state, key, { ...remembered, expiresAt: expiryOf(state, row, state.at) });
  // Clients choose their tickets, so a later request may have taken this one.
  if (answer !== undefined && !isTicketUsed(state, answer.ticket)) addKeyedAnswer(state, answer);
}
