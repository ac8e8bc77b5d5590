/** The leader's endpoints for large values. A reference is no capability: values are asked for by task and field. */
import { latestOf } from '../../../domain/workflows/chains.ts';
import { accepted, refused, type Verdict } from '../../../domain/base/decision.ts';
import { invalid, problem, type Problem } from '../../../domain/base/errors.ts';
import type { LedgerEvent } from '../../../domain/base/events.ts';
import type { AgentId, TaskId } from '../../../domain/base/ids.ts';
import { currentAttempt, type FleetState } from '../../../domain/base/state.ts';
import { isResumable } from '../../../domain/tasks/late-results.ts';
import { noTask } from '../../../domain/tasks/missing-task.ts';
import { isLargeValue, type Reference } from '../../../domain/values/references.ts';
import { decideLoss } from '../../../domain/values/decide-values.ts';
import type { Incoming } from '../../../ports.ts';
import {
  ReadValueSchema,
  UploadSchema,
  VALUE_HEADER,
  type ReadValueMessage,
  type UploadMessage,
  type ValuePart,
} from '../../../wire/messages/values.ts';
import { validatorFor } from '../../../wire/validation/validator.ts';
import { isIntact } from '../../values/records.ts';
import { partBytesWithin } from '../../values/transfer.ts';
import { Collector } from './collector.ts';
import { StreamKeeper, unusable, type ValuesLeader } from './stream-keeper.ts';
import { Uploads, type Uploader } from './uploads.ts';

/** Records that are being read at once. */
const READS_MAX = 64;
const busy = problem('LIMIT_REACHED', 'too many large values are being read; retry later');
const notAssigned = problem('CONFLICT', 'the attempt is not assigned to this agent any more');
const uploadValidator = validatorFor(UploadSchema);
const readValidator = validatorFor(ReadValueSchema);

export class LeaderValues {
  readonly keeper: StreamKeeper;
  readonly uploads: Uploads;
  readonly #leader: ValuesLeader;
  readonly #collector: Collector;
  #reads = 0;

  constructor(leader: ValuesLeader) {
    this.#leader = leader;
    this.keeper = new StreamKeeper(leader);
    this.uploads = new Uploads(leader, this.keeper);
    this.#collector = new Collector(leader, this.keeper, this.uploads);
  }

  start(): void {
    if (this.#leader.state.valueStream !== null) this.#collector.start();
  }

  /** Call after the event has been applied. */
  observe({ type }: LedgerEvent): void {
    if (type === 'values.opened') this.start();
    if (type !== 'values.lost') return;
    this.keeper.reset();
    this.uploads.clear();
  }

  close(): void {
    this.#collector.close();
    this.keeper.close();
  }

  /** Handles the request if it is a part of a transfer. `agent` is null for a client. */
  serve(message: Incoming, operation: string, agent: AgentId | null = null): boolean {
    const kind = message.headers[VALUE_HEADER];
    const { requestQueue } = this.#leader;
    if (kind === 'upload' && (agent !== null || operation === 'submit')) {
      const admitted = uploadValidator.admit(message.data, message.headers);
      if (admitted.kind === 'ok') this.#upload(agent, admitted.value, message);
      else requestQueue.reject(message, admitted.problem);
    } else if (kind === 'read' && (agent !== null || operation === 'task')) {
      const admitted = readValidator.admit(message.data, message.headers);
      if (admitted.kind === 'ok') this.#read(agent, admitted.value, message);
      else requestQueue.reject(message, admitted.problem);
    } else return false;
    return true;
  }

  /** The sender of a client's request, as the owner of uploads. */
  clientOf(message: Incoming): Uploader {
    return { field: 'payload', name: this.#leader.options.subjects.callerOf(message) ?? '' };
  }

  /** Gives up the values that the stream no longer has. Replies with their number. */
  acceptLoss(message: Incoming): void {
    const { requestQueue, state } = this.#leader;
    const { last = 0 } = state.valueStream ?? {};
    this.keeper.run(this.keeper.inspect(), (found) => {
      if (found !== null && 'reason' in found) requestQueue.refuse(message, unusable(found));
      else
        requestQueue.decide(message, {
          decide: (context) => decideLoss(context, found, last),
          view: (lost) => ({ lost }),
        });
    });
  }

  #upload(agent: AgentId | null, body: UploadMessage, message: Incoming): void {
    const { requestQueue, state, phase } = this.#leader;
    if (phase !== 'leading') return;
    if (agent === null) this.uploads.receive(this.clientOf(message), body, message);
    else if (isCurrent(state, agent, body))
      this.uploads.receive({ field: 'result', name: agent }, body, message);
    else requestQueue.refuseLater(message, notAssigned);
  }

  #read(agent: AgentId | null, body: ReadValueMessage, message: Incoming): void {
    const { requestQueue, state, retention, phase } = this.#leader;
    if (phase !== 'leading') return;
    const isAllowed = agent === null || (body.attempt?.id === body.task && isCurrent(state, agent, body));
    const found = isAllowed ? locate(state, body) : refused(notAssigned.code, notAssigned.message);
    if (found.kind === 'refused') requestQueue.refuseLater(message, found.problem);
    else if (this.#reads >= READS_MAX) requestQueue.refuse(message, busy);
    else {
      // Retention must not drop the task between two parts.
      if (agent === null) retention.awaited.add(message, [body.task as TaskId], 0);
      this.#send(found.value, body, message);
    }
  }

  #send({ record, from }: Place, { task, field }: ReadValueMessage, message: Incoming): void {
    const { requestQueue } = this.#leader;
    this.#reads += 1;
    this.keeper.run(this.keeper.read(record), (data) => {
      this.#reads -= 1;
      // The sender asks again, and so gets a record that compaction has moved meanwhile.
      if (!(data instanceof Uint8Array)) requestQueue.refuse(message, unusable(data));
      else if (isIntact(data, record)) {
        const to = from + partBytesWithin(requestQueue.limitFor(message).answerBytesMax);
        const bytes = Buffer.from(data.buffer, data.byteOffset, data.length);
        requestQueue.read(message, (): ValuePart => ({ data: bytes.toString('base64', from, to) }), false);
      } else {
        const what = `the ${field} of task ${task} is damaged: message ${record.sequence} of the value stream does not match its hash`;
        requestQueue.refuseLater(message, problem('LEDGER_BROKEN', what));
      }
    });
  }
}

/** A byte of a value: its record, and its offset there. */
interface Place {
  readonly record: Reference;
  readonly from: number;
}

function locate(state: FleetState, { task: id, field, offset }: ReadValueMessage): Verdict<Place> {
  // An outcome goes by the id that was asked for, even if a successor produced it.
  const task = field === 'result' ? latestOf(state, id as TaskId) : state.tasks.get(id as TaskId);
  if (task === undefined) return refused('NOT_FOUND', noTask(id, state));
  const stored = field === 'result' ? task.result : task.spec.payload;
  if (!isLargeValue(stored)) return refused('CONFLICT', `task ${id} has no large ${field}`);
  const { records = [] } = state.values.get(stored.hash) ?? {};
  if (records.length === 0)
    return refused('LEDGER_BROKEN', `the ${field} of task ${id} was lost with the value stream`);
  let from = offset;
  for (const record of records) {
    if (from < record.length) return accepted({ record, from });
    from -= record.length;
  }
  const wrong: Problem = invalid([{ field: 'offset', message: `must be below ${stored.bytes}` }]);
  return { kind: 'refused', problem: wrong };
}

/** Whether the request names an attempt whose outcome the leader still wants from this agent. */
function isCurrent(
  state: FleetState,
  agent: AgentId,
  { attempt: named }: Pick<UploadMessage, 'attempt'>,
): boolean {
  const task = state.tasks.get(named?.id as TaskId);
  if (named === undefined || task === undefined || task.status === 'cancelling') return false;
  const attempt = currentAttempt(task);
  if (attempt?.attempt !== named.attempt || attempt.agent !== agent) return false;
  if (attempt.incarnation !== named.incarnation) return false;
  return attempt.end === null || isResumable(state, attempt, { id: task.spec.id, attempt: named.attempt });
}
