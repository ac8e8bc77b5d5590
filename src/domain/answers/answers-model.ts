/**
 * The events and state of requests, which are messages that have an answer. A request is known by its ticket, a secret that its caller
 * chooses. The tables are apart from the tasks, because a request may move to another task, and its answer outlives the one that gave it.
 */
import { getOrMake } from '../../lib/get-or-make.ts';
import { defineModel } from '../base/feature-model.ts';
import type { TaskId } from '../base/ids.ts';
import { column, rowOf, type RowCodec } from '../base/rows.ts';
import { bytesInSnapshot } from '../base/sizes.ts';
import type { StatePart } from '../base/state-parts.ts';
import { largeValueNeededBy, type LedgerValue } from '../base/stored-value.ts';
import { valueBytes } from '../base/value-bytes.ts';

/** How long an answer waits for its caller. */
export const ANSWER_KEPT_MS = 120_000;

/** Why a request has no answer: how its task has ended, or that a retry has dropped the request. */
export type UnansweredReason = (typeof unansweredReasons)[number];
const unansweredReasons = ['completed', 'continued', 'cancelled', 'failed', 'skipped'] as const;

export type AnswerStatus = (typeof answerStatuses)[number];
export const answerStatuses = ['replied', 'rejected', ...unansweredReasons] as const;

/** An answer as an attempt gives it. */
export interface GivenAnswer<Value = LedgerValue> {
  /** Number of the request's message. */
  readonly number: number;
  readonly value: Value;
  /** The value is a stored error. */
  readonly isError?: true;
}

/** What makes a message a request. */
export interface RequestFields {
  readonly ticket: string;
  /** Its key in `FleetState.keys`, if it has an idempotency key. */
  readonly key?: string;
  /**
   * The task that waits for the answer, and its key for the request. It gets the answer as a message.
   * `isTold`: it has been told that the callee failed, and may have gone on since.
   */
  readonly caller?: { readonly id: TaskId; readonly key: string; readonly isTold?: true };
}

/** The `number` of a request for a task's outcome. It has no message, and the end of the task answers it. */
export const OUTCOME = 0;

/** A request that is unread, or that its task has accepted and not answered yet. */
export interface OpenRequest extends RequestFields {
  readonly id: TaskId;
  readonly number: number;
}

export interface StoredAnswer extends Omit<OpenRequest, 'caller'> {
  readonly status: AnswerStatus;
  /** The JSON text `null` unless the status is `replied` or `rejected`. */
  readonly value: LedgerValue;
  /** Ledger time. */
  readonly at: number;
}

export interface RequestTable {
  readonly byTicket: Map<string, OpenRequest>;
  /** The same records, by task and `slotOf`. */
  readonly byTask: Map<TaskId, Map<number | string, OpenRequest>>;
}

export interface AnswerTable {
  /** Oldest first. */
  readonly byTicket: Map<string, StoredAnswer>;
  /** The sum of `recordBytes`, and the size of the large values among the answers. */
  bytes: number;
  largeBytes: number;
}

export interface AnswersState {
  readonly openRequests: RequestTable;
  /** The answers that their callers may not have yet. No limit drops one. */
  readonly dueAnswers: AnswerTable;
  /** The answers that are kept only for a repeat of their idempotency key. The oldest are evicted. */
  readonly keyedAnswers: AnswerTable;
  /** Ledger time at which to look for expired answers. It is set while `dueAnswers` has any. */
  answersExpireAt: number | null;
}

export interface AnswersEvents {
  /** Their callers have these answers, so they are no longer due. */
  'answers.delivered': { readonly tickets: readonly string[] };
  /** Nor are those that are older than `ANSWER_KEPT_MS`. */
  'answers.expired': object;
  /** Removes answers although their keys live. */
  'answers.dropped': { readonly tickets: readonly string[] };
}

/** The ticket of a task's request is no secret. It has a space, so no client can name it. */
export function requestFrom(id: TaskId, key: string): RequestFields {
  return { ticket: `${id} ${key}`, caller: { id, key } };
}

/** The ticket of a request whose caller was told of a failure in message `end`. By then, the caller may use its key for another request. */
export function toldTicketOf(caller: TaskId, end: number): string {
  return `told ${caller} ${end}`;
}

export function recordBytes(record: OpenRequest | StoredAnswer): number {
  const bytes = bytesInSnapshot.request + record.ticket.length + (record.key?.length ?? 0);
  return bytes + valueBytes('value' in record ? record.value : record.caller);
}

export function largeBytesOf({ value }: StoredAnswer): number {
  return largeValueNeededBy(value)?.bytes ?? 0;
}

/** What tells a request from the others to its task. */
export function slotOf({ number, ticket }: OpenRequest): number | string {
  return number === OUTCOME ? ticket : number;
}

export function insertRequest({ byTicket, byTask }: RequestTable, request: OpenRequest): void {
  byTicket.set(request.ticket, request);
  getOrMake(byTask, request.id, () => new Map<number | string, OpenRequest>()).set(slotOf(request), request);
}

export function insertAnswer(table: AnswerTable, answer: StoredAnswer): void {
  table.byTicket.set(answer.ticket, answer);
  table.bytes += recordBytes(answer);
  table.largeBytes += largeBytesOf(answer);
}

/** Snapshots and copies have only the records, which are immutable. Inserting them in order restores the rest of the table. */
function tablePart<Row, Table extends { readonly byTicket: Map<string, Row> }>(
  row: RowCodec<Row>,
  insert: (table: Table, record: Row) => void,
  initial: () => Table,
): StatePart<Table> {
  const tableOf = (records: Iterable<Row>): Table => {
    const table = initial();
    for (const record of records) insert(table, record);
    return table;
  };
  return {
    initial,
    copy: ({ byTicket }) => tableOf(byTicket.values()),
    write: ({ byTicket }) => Array.from(byTicket.values(), (record) => row.write(record)),
    read: (fields) => tableOf(fields.list(row.read)),
  };
}

const requestColumns = {
  ticket: column.text(),
  key: column.optionalText,
  id: column.text<TaskId>(),
  number: column.count,
};
const requestRow = rowOf<OpenRequest>('an open request', { ...requestColumns, caller: column.added() });

export const answerRow = rowOf<StoredAnswer>('an answer', {
  ...requestColumns,
  status: column.oneOf(answerStatuses),
  value: column.opaque(),
  at: column.number,
});

const answersPart = tablePart(answerRow, insertAnswer, (): AnswerTable => ({
  byTicket: new Map(),
  bytes: 0,
  largeBytes: 0,
}));

/** Tickets are secrets, so none of these events is public. */
function privateEvent(text: string) {
  return {
    about: 'answers',
    kind: null,
    describe: () => ({ tone: 'plain', text, detail: null }) as const,
  } as const;
}

export const answersModel = defineModel<AnswersEvents, AnswersState>()({
  events: {
    'answers.delivered': privateEvent('answers were delivered'),
    'answers.expired': privateEvent('answers have expired'),
    'answers.dropped': privateEvent('answers were dropped'),
  },
  state: {
    openRequests: tablePart(requestRow, insertRequest, (): RequestTable => ({
      byTicket: new Map(),
      byTask: new Map(),
    })),
    dueAnswers: answersPart,
    keyedAnswers: answersPart,
    answersExpireAt: { ...column.numberOrNull, initial: () => null, copy: (at) => at },
  },
});
