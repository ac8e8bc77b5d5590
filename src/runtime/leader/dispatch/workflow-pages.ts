/**
 * What an attempt is given of its task's workflow state, in pages. Until the attempt reports, nothing that it is shown can change, so
 * a cursor is a position in the three lists taken together.
 */
import { bytesInMessage } from '../../../domain/base/sizes.ts';
import {
  contentBytes,
  journalBytes,
  type WorkflowState,
  type DurableValue,
  type StoredMessage,
} from '../../../domain/workflows/workflow-state.ts';
import { lastCallSent } from '../../../domain/workflows/call-window.ts';
import { valueBytes } from '../../../domain/base/value-bytes.ts';
import {
  largeValueNeededBy,
  needsRead,
  type NoValue,
  type StoredValue,
} from '../../../domain/base/stored-value.ts';
import { storedBytes } from '../../../domain/base/stored-bytes.ts';
import type { Format } from '../../../wire/encoding/codec.ts';
import { NEWS_CURSOR, type WorkflowPage, type MailboxMessage } from '../../../wire/messages/workflows.ts';
import { encodedFor, largeIn, typeMarksFor } from '../../../wire/encoding/json-text.ts';
import { copiedFields, fieldBytes } from '../../../domain/base/message-fields.ts';

export interface PageOptions {
  readonly format: Format;
  /** Estimated size at which the page ends. Escaping can double it. */
  readonly bytesMax: number;
  /** Absent for the page in an assignment, which may be empty. Any other has at least one item. */
  readonly from?: number;
  /** The page starts after the saved values, which the agent has. */
  readonly skipsSaved?: boolean;
  /** Returns a saved value that is in the value stream. Without it, the page ends before the first of those. */
  readonly read?: (value: DurableValue) => StoredValue;
}

export function pageOf(
  durable: WorkflowState,
  { format, bytesMax, from, read, skipsSaved = false }: PageOptions,
): { readonly page: WorkflowPage; readonly bytes: number } {
  const page = {
    saved: [] as WorkflowPage['saved'][number][],
    messages: [] as MailboxMessage[],
    open: [] as string[],
  };
  let [position, bytes] = [skipsSaved ? durable.saved.size : 0, 0];
  for (const item of itemsOf(durable, skipsSaved)) {
    if (position >= (from ?? 0)) {
      const size = bytesInMessage.inputItem + sizeOf(item);
      const isAway =
        read === undefined && typeof item === 'object' && 'value' in item && needsRead(item.value);
      if (isAway || (bytes + size > bytesMax && position !== from))
        return { page: { ...page, next: String(position) }, bytes };
      bytes += size;
      if (typeof item === 'string') page.open.push(item);
      else if ('number' in item) page.messages.push(messageFor(format, item));
      else {
        const stored = read?.(item) ?? item.value;
        page.saved.push({
          name: item.name,
          value: encodedFor(format, stored),
          ...typeMarksFor(format, stored),
          ...largeField(item.value),
          ...(item.kind !== undefined && { kind: item.kind }),
          ...(item.journal !== undefined && { journal: item.journal }),
          ...endTimeField(item),
        });
      }
    }
    position += 1;
  }
  return { page, bytes };
}

/** The unread messages after a number, for an attempt that waits for them while a step runs. They end before one that its agent cannot take. */
export function newsOf(
  durable: WorkflowState | undefined,
  { format, bytesMax, from }: PageOptions & { readonly from: number },
  { version, readsLarge }: { readonly version: number; readonly readsLarge: boolean },
): WorkflowPage {
  const page = { saved: [], messages: [] as MailboxMessage[], open: [] };
  let bytes = 0;
  for (let number = from + 1; number <= (durable?.numbered ?? 0); number += 1) {
    const message = durable?.mailbox.get(number);
    if (message === undefined) continue;
    if (message.kind === 'sent' && (message.version ?? 0) > version) break;
    const sent = messageFor(format, message);
    if ('large' in sent && !readsLarge) break;
    bytes += bytesInMessage.inputItem + sizeOf(message);
    if (bytes > bytesMax && page.messages.length > 0) return { ...page, next: `${NEWS_CURSOR}${number - 1}` };
    page.messages.push(sent);
  }
  return page;
}

type Item = DurableValue | StoredMessage | string;

/** The saved values, the messages that the attempt is shown, and the keys of the children whose end it is not shown. */
function* itemsOf(durable: WorkflowState, skipsSaved: boolean): Iterable<Item> {
  const { saved, mailbox, children, shown, sent } = durable;
  const lastCall = lastCallSent(durable);
  if (!skipsSaved) yield* saved.values();
  for (const message of mailbox.values()) {
    if (message.number > shown) break;
    if (message.kind !== 'sent' || message.number <= lastCall) yield message;
    else if (sent === mailbox.size) break;
  }
  for (const { key, message } of children.values()) if ((message ?? Infinity) > shown) yield key;
}

function sizeOf(item: Item): number {
  if (typeof item === 'string') return valueBytes(item);
  if (!('number' in item))
    return (
      valueBytes(item.name) +
      storedBytes(largeValueNeededBy(item.value) ?? item.value) +
      journalBytes(item.journal)
    );
  if (item.kind === 'sent') return valueBytes(item.type) + storedBytes(item.data) + fieldBytes('page', item);
  return (
    valueBytes(item.key) +
    (item.kind === 'child' ? storedBytes(item.result) + valueBytes(item.error) : contentBytes(item))
  );
}

/** What a replay lacks to know when the work ended. */
function endTimeField({
  kind,
  journal,
  tookMs,
  at,
}: DurableValue): { at: number } | { tookMs: number } | null {
  if (journal === undefined) return kind === 'step' ? { at } : null;
  return journal.order === undefined || tookMs === undefined ? null : { tookMs };
}

function largeField(
  stored: StoredValue | NoValue,
): { readonly large: NonNullable<ReturnType<typeof largeIn>> } | null {
  const large = largeIn(stored);
  return large === undefined ? null : { large };
}

function messageFor(format: Format, message: StoredMessage): MailboxMessage {
  switch (message.kind) {
    case 'sent': {
      const { kind, number, at, type, data } = message;
      return {
        kind,
        number,
        at,
        type,
        data: encodedFor(format, data),
        ...typeMarksFor(format, data),
        ...largeField(data),
        ...copiedFields('agent', message),
      };
    }
    case 'child':
      return message.result === undefined
        ? message
        : {
            ...message,
            result: encodedFor(format, message.result),
            ...typeMarksFor(format, message.result),
            ...largeField(message.result),
          };
    case 'started':
      return message;
    case 'vote':
      return { ...message, approved: message.status === 'approved' };
  }
}
