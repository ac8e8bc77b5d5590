/** `request` sends a message once, as `send` does, and then waits for the answer, which comes like the end of a child. */
import { waitNotes } from '../../../domain/workflows/wait-notes.ts';
import { ConclaveError } from '../../../domain/base/errors.ts';
import { given, isRecord } from '../../../domain/base/fields.ts';
import { formatFor } from '../../../domain/base/format-table.ts';
import type { AnswerView } from '../../../wire/messages/waits.ts';
import type { Changes } from '../../../wire/messages/workflows.ts';
import { answerSchemaFor } from '../../tasks/answers.ts';
import { received } from '../../tasks/standard-schema.ts';
import { replyIn } from '../errors/reply-in.ts';
import { storedError } from '../errors/stored-error.ts';
import type { Journal } from '../journal/journal.ts';
import type { MessageOf } from '../journal/mailbox.ts';
import type { End, Operation } from '../journal/operation.ts';
import type { AnswerWaitOptions, Recipient } from '../steps.ts';
import { outgoingOf, stored } from './effects.ts';
import { checkedOptions, waitChecks, waitMs } from './options.ts';
import { bytesOf } from './parts.ts';
import { outcomeOf, replayedInput } from './schemas.ts';

/** The record of a request that has no answer yet. */
interface Waiting {
  readonly until?: number;
}

type Outgoing = NonNullable<Changes['sends']>[number];

export function request(
  journal: Journal,
  name: string,
  to: Recipient,
  message: unknown,
  options: AnswerWaitOptions = {},
): Promise<unknown> {
  const type: unknown = (to as { readonly type?: unknown } | null)?.type;
  const schema = answerSchemaFor(isRecord(type) ? type['answers'] : undefined, message);
  const replyOf = async (answer: AnswerView): Promise<unknown> =>
    await received(schema, replyIn(answer), 'answer');
  return journal.begin(name, 'request', () => {
    const { signal, cancellable, timeoutMs } = checkedOptions(
      options,
      { ...waitChecks, timeoutMs: true },
      '{ timeoutMs: 5_000 }',
    );
    const ms = timeoutMs === undefined ? undefined : waitMs(timeoutMs, 'timeoutMs');
    return {
      signal,
      cancellable,
      needsOrder: 'request',
      replay: (saved, operation) => {
        if (saved.journal?.mark === 'timedOut') return { error: timeoutOf(name) };
        const answer = saved.value as AnswerView;
        return answer.status === 'replied'
          ? replayedInput(journal, operation, saved, replyOf(answer))
          : outcomeOf(replyOf(answer));
      },
      run: async (operation) => {
        const waiting = (operation.saved?.value ??
          (ms === undefined ? {} : { until: operation.startedAt + ms })) as Waiting;
        const refused =
          operation.saved === undefined
            ? await sent(journal, operation, await outgoingOf(to, message), waiting)
            : null;
        if (refused !== null) return refused;
        const arrived = await arrival(journal, operation, waiting);
        return arrived === undefined ? timedOut(name) : answered(arrived, replyOf);
      },
    };
  });
}

/** Returns the failure if the leader refuses the request. */
async function sent(
  journal: Journal,
  operation: Operation,
  outgoing: Outgoing,
  waiting: Waiting,
): Promise<End | null> {
  const { name: key, behaviour } = operation;
  const { open } = journal.mailbox;
  await journal.requireFormat(formatFor.answers, `request ${key}`);
  const fields = {
    key,
    ...given({ cancellable: behaviour.cancellable === false ? (false as const) : undefined }),
  };
  // A fetch for another wait may bring the answer before the commit is acknowledged.
  open.add(key);
  const refused = await stored(journal, operation, { sends: [{ ...outgoing, request: fields }] }, waiting);
  if (refused !== null) open.delete(key);
  return refused;
}

/** Undefined if the time is up first. */
async function arrival(
  journal: Journal,
  operation: Operation,
  { until }: Waiting,
): Promise<MessageOf<'child'> | undefined> {
  const { name } = operation;
  const { children, open } = journal.mailbox;
  const inTime = (): MessageOf<'child'> | undefined => {
    const end = children.get(name);
    return end !== undefined && end.at < (until ?? Infinity) ? end : undefined;
  };
  if (!open.has(name) && !children.has(name) && journal.attempt.cancellation === null)
    return journal.fail(
      new ConclaveError(
        'CONFLICT',
        `the answer to ${name} was dropped; retry the task from that step to ask again`,
      ),
      operation,
    );
  await journal.park(operation, {
    note: waitNotes.answer(name),
    until,
    keys: () => [name],
    arrivedAt: () => inTime()?.at ?? null,
  });
  return inTime();
}

async function answered(
  { id, number, answer: status = 'replied', result, error }: MessageOf<'child'>,
  replyOf: (answer: AnswerView) => Promise<unknown>,
): Promise<End> {
  const value: AnswerView =
    error === undefined
      ? { status, value: result, id }
      : { status: 'rejected', value: storedError(new ConclaveError('TOO_LARGE', error.message)), id };
  // The handler may change the reply before the record is stored.
  const outcome = await outcomeOf(replyOf(structuredClone(value)));
  const isRefused = 'error' in outcome && value.status === 'replied';
  return {
    outcome,
    record: isRefused ? { value, mark: 'refused' } : { value },
    changes: { read: [number] },
    bytes: bytesOf(value),
    stored: 'error' in outcome ? 'ifHandled' : 'lazily',
  };
}

function timedOut(name: string): End {
  return {
    outcome: { error: timeoutOf(name) },
    record: { value: null, mark: 'timedOut' },
    changes: { cancel: [name] },
    stored: 'ifHandled',
  };
}

function timeoutOf(name: string): ConclaveError {
  return new ConclaveError(
    'TIMEOUT',
    `request ${name} was not answered in time; it is not withdrawn, and may be taken later`,
  );
}
