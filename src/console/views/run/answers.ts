/** What the record of a `request` says of its answer, without the envelope in which it is stored. */
import { isRecord } from '../../../domain/base/fields.ts';
import { failureLine, valueLine } from '../../../domain/workflows/workflow-outline.ts';
import type { Workflow } from '../../api/shapes.ts';

type Saved = Workflow['saved'][number];

interface Answer {
  readonly isReply: boolean;
  /** The reply as JSON, or why there is none. */
  readonly line: string;
}

/** A preview has this too, since the status comes first. */
export const ANSWER_ENVELOPE = /^\{"status":"(\w+)",(?:"value":)?/;

/** Null unless it is the record of a request that has its answer. */
export function answerIn(saved: Saved | undefined): Answer | null {
  if (saved?.kind !== 'request' || saved.mark !== undefined) return null;
  const text = valueLine(saved);
  const status = ANSWER_ENVELOPE.exec(text)?.[1];
  if (status === undefined) return null;
  const line = isRecord(saved.value)
    ? valueLine({ value: saved.value['value'] })
    : text.replace(ANSWER_ENVELOPE, '');
  if (status === 'replied') return { isReply: true, line };
  return {
    isReply: false,
    line: status === 'rejected' ? `rejected: ${failureLine(line)}` : `not answered: ${status}`,
  };
}

/** `wallet ada` */
export function recipientTitle({ id, type, name }: NonNullable<Saved['recipient']>): string {
  return `${type ?? 'task'} ${name ?? id}`;
}
