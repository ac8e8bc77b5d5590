/** The leader's side of `sendMany`: counts the recipients, or sends the next batch. */
import { accepted, refused, type DecisionContext, type Verdict } from '../../../domain/base/decision.ts';
import { ConclaveError, errorOf, invalidField, problemOf } from '../../../domain/base/errors.ts';
import { picked } from '../../../domain/base/field-tables.ts';
import { given } from '../../../domain/base/fields.ts';
import type { TaskId } from '../../../domain/base/ids.ts';
import { digestedFields } from '../../../domain/base/message-fields.ts';
import type { FleetState } from '../../../domain/base/state.ts';
import { progressKeptMs, type BulkSend } from '../../../domain/messages/bulk-sends-model.ts';
import {
  bulkSendOf,
  decideBulkSend,
  keyOfStep,
  senderOf,
  type BulkSendRequest,
  type SendingStep,
} from '../../../domain/messages/decide-bulk-send.ts';
import type { OutgoingMessage } from '../../../domain/tasks/decide-send.ts';
import { carriedByTask } from '../../../domain/tasks/inherit-carried.ts';
import type { Incoming } from '../../../ports.ts';
import { digestOfValue } from '../../../wire/encoding/digest.ts';
import { fromJsonText } from '../../../wire/encoding/json-text.ts';
import { recipientFilter } from '../../../wire/messages/bulk-send.ts';
import type { AnswerTo, RequestOf } from '../../../wire/operations.ts';
import { submitterOf } from '../../../wire/subjects.ts';
import type { CatalogFilter } from '../../reads/indexes/catalog.ts';
import type { Recipients } from '../../reads/indexes/recipients.ts';
import { afterSearch, searchNow } from './cold-searches.ts';
import type { Leader } from '../leader.ts';
import { bytesOfOutgoing, bytesOfProgress, checkSize, readOutgoing } from '../requests/read-changes.ts';
import { entryBytesMaxOf } from '../requests/request-queue.ts';

const BATCH_MAX = 500;
/** How long after its submission a task is awaited to get its index. It is well below the timeout of a call. */
const FIRST_RUN_MS = 5_000;
const filterNames = Object.keys(recipientFilter) as (keyof typeof recipientFilter)[];

interface Sending {
  readonly request: BulkSendRequest;
  readonly filter: CatalogFilter;
  readonly outgoing: OutgoingMessage;
  /** The most messages in one entry, and the size of that entry. */
  readonly batchMax: number;
  readonly bytes: number;
}

type Answer = AnswerTo<'sendMany'>;

export function sendMany(leader: Leader, body: RequestOf<'sendMany'>, message: Incoming): void {
  const { requestQueue, queries, options } = leader;
  const { limit = Infinity } = body;
  let sending: Sending;
  try {
    sending = readSending(leader, body, message);
  } catch (error) {
    if (!(error instanceof ConclaveError)) throw error;
    requestQueue.reject(message, problemOf(error));
    return;
  }
  const progress = (): Verdict<BulkSend> => bulkSendOf(leader.state, options.ledgerNow(), sending.request);
  const count = (): Verdict<Answer> => {
    const begun = progress();
    if (begun.kind === 'refused') return begun;
    const recipients = queries.recipients(sending.filter);
    const matches = Math.max(0, Math.min(recipients.count(begun.value), limit - begun.value.count));
    return accepted({ count: matches, unreached: [], ...recipients.unindexed(), isDone: true });
  };
  const nextCold = (): TaskId[] => {
    const begun = leader.state.coldTasks === 0 ? null : progress();
    if (begun?.kind !== 'accepted') return [];
    const recipients = queries.recipients(sending.filter);
    recipients.prepare();
    return recipients
      .first(begun.value, batchSizeOf(sending, begun.value, body))
      .flatMap(({ id, place }) => (place === 'cold' ? id : []));
  };
  if (body.dryRun === true)
    afterSearch(leader, message, count, (counted) => {
      if (counted.kind === 'refused') requestQueue.reject(message, counted.problem);
      else requestQueue.read(message, () => counted.value, false);
    });
  else
    afterSearch(leader, message, nextCold, (cold) =>
      requestQueue.decide<Answer>(message, {
        bytes: sending.bytes,
        addresses: () => cold.map((id) => ({ id })),
        decide: (context) => decideBatch(context, body, sending, queries.recipients(sending.filter)),
        view: (answer) => answer,
      }),
    );
}

function batchSizeOf(
  { batchMax }: Sending,
  { count }: BulkSend,
  { limit = Infinity }: RequestOf<'sendMany'>,
): number {
  return Math.max(0, Math.min(batchMax, limit - count));
}

function decideBatch(
  context: DecisionContext,
  body: RequestOf<'sendMany'>,
  sending: Sending,
  matches: Recipients,
): Verdict<Answer> {
  const { limit = Infinity } = body;
  const isDone = ({ next, end, count }: BulkSend): boolean => next >= end || count >= limit;
  const answerOf = (progress: BulkSend): Answer => ({
    count: progress.count,
    unreached: [...progress.unreached],
    ...(isDone(progress) && matches.unindexed()),
    isDone: isDone(progress),
  });
  const from = body.from as SendingStep | undefined;
  const sender = from && senderOf(context.state, from);
  if (sender?.kind === 'refused') return sender;
  const begun = bulkSendOf(context.state, context.at, sending.request);
  if (begun.kind === 'refused') return begun;
  const prepared = searchNow(matches.prepare);
  if (prepared.kind === 'refused') return prepared;
  const before = begun.value;
  if (isDone(before) && before.end > 0) return accepted(answerOf(before));
  const problem = body.skipUnindexed === true ? null : matches.openUnindexed(before);
  if (problem !== null) {
    if (!matches.areUnindexedNew(before, context.at - FIRST_RUN_MS)) return { kind: 'refused', problem };
    // A new operation first stores its range, or a steady flow of new tasks would keep it waiting.
    if (context.state.bulkSends.get(before.key)?.end === before.end)
      return refused('LIMIT_REACHED', problem.message);
  }
  const size = batchSizeOf(sending, before, body);
  const next = problem === null ? matches.first(before, size) : [];
  // The batch ends before a task that the gate has not recalled, so the cursor never passes one.
  const cut = next.findIndex(({ place }) => place === 'cold');
  const verdict = decideBulkSend(context, before, {
    outgoing: sending.outgoing,
    from,
    isKeyed: body.idempotencyKey !== undefined,
    recipients: cut < 0 ? next : next.slice(0, cut),
    isLast: problem === null && cut < 0 && next.length < size,
  });
  return verdict.kind === 'refused' ? verdict : accepted(answerOf(verdict.value));
}

/** Throws `INVALID`, `CONFLICT` or `TOO_LARGE`. */
function readSending(
  { state, queries, options }: Leader,
  body: RequestOf<'sendMany'>,
  message: Incoming,
): Sending {
  const { settings, bus, subjects } = options;
  const from = body.from as SendingStep | undefined;
  const lasting = body.idempotencyKey ?? (from && keyOfStep(from.id, from.step));
  const key = lasting ?? body.key;
  if (key === undefined) throw invalidField('idempotencyKey', 'is required, unless there is a key');
  const choice = picked(body, filterNames);
  const to = { id: '' as TaskId };
  const outgoing = readOutgoing({ ...body, to }, '', { message, settings, state, upload: () => null });
  const content = fromJsonText(outgoing.data as Parameters<typeof fromJsonText>[0]);
  const digest = digestOfValue({ choice, content, ...digestedFields(outgoing) });
  Object.assign(
    outgoing,
    from ? inheritedFrom(state, from) : given({ submitter: submitterOf(subjects, message) }),
  );
  const [each, fixed] = [bytesOfOutgoing(outgoing, state), bytesOfProgress(key)];
  const bytesMax = entryBytesMaxOf(settings, bus);
  checkSize('the request', each + fixed, bytesMax);
  // Half of the entry is left for other work.
  const batchMax = Math.max(1, Math.min(BATCH_MAX, Math.floor((bytesMax / 2 - fixed) / each)));
  const request = {
    key,
    digest,
    keptMs: lasting === undefined ? progressKeptMs.withoutKey : progressKeptMs.withKey,
    continues: body.continues === true,
  };
  return { request, filter: queries.resolve(choice), outgoing, batchMax, bytes: fixed + batchMax * each };
}

/** Whoever may send can name any open attempt, so the submitter of its task does not count as verified. Throws `CONFLICT`. */
function inheritedFrom(state: FleetState, from: SendingStep): Partial<OutgoingMessage> {
  const sender = senderOf(state, from);
  if (sender.kind === 'refused') throw errorOf(sender.problem);
  const { spec } = sender.value;
  return {
    ...carriedByTask(spec),
    ...(spec.submitter && { submitter: { ...spec.submitter, isVerified: false } }),
  };
}
