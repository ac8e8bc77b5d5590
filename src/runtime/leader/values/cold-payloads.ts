/** Reads the payloads of cold tasks that have failed, for their hooks. The tasks stay cold. */
import { errorKinds } from '../../../domain/base/errors.ts';
import type { TaskId } from '../../../domain/base/ids.ts';
import type { Task } from '../../../domain/base/state.ts';
import { isStub, textIn, type JsonText } from '../../../domain/base/stored-value.ts';
import { baseOf } from '../../../domain/cold/bases.ts';
import { UNREAD_PAYLOADS_MAX } from '../../../domain/tasks/decide-failure-hooks.ts';
import { Timeout } from '../../messaging/timeout.ts';
import type { ColdReader } from '../../values/cold-reader.ts';
import type { ValuesLeader } from './stream-keeper.ts';

/** How long after a failed read the stream is asked again. */
const RETRY_MS = 1_000;

interface Reading {
  /** Null if the payload is lost. */
  text?: JsonText | null;
  hasFailed?: true;
}

export class ColdPayloads {
  readonly #leader: ValuesLeader;
  readonly #readings = new Map<TaskId, Reading>();
  #retry: Timeout | undefined;

  constructor(leader: ValuesLeader) {
    this.#leader = leader;
  }

  /** See `DecisionContext.coldPayloadOf`. */
  readonly take = (id: TaskId): JsonText | null | undefined => {
    if (!this.#readings.has(id)) this.#begin(id);
    const text = this.#readings.get(id)?.text;
    if (text !== undefined) this.#readings.delete(id);
    return text;
  };

  close(): void {
    this.#retry?.clear();
  }

  #begin(id: TaskId): void {
    const { state, queries, committer } = this.#leader;
    // A retry may have brought a task back while its payload was being read.
    for (const each of this.#readings.keys()) if (!state.dueHooks.has(each)) this.#readings.delete(each);
    if (this.#readings.size >= UNREAD_PAYLOADS_MAX) return;
    const reading: Reading = {};
    this.#readings.set(id, reading);
    queries.cold.complete(
      () => payloadOf(queries.cold, state.tasks.peek(id)),
      (outcome) => {
        if (this.#leader.phase === 'over') return;
        if ('problem' in outcome && errorKinds[outcome.problem.code].isRetryable) {
          reading.hasFailed = true;
          this.#retryLater();
          return;
        }
        reading.text = 'value' in outcome ? (outcome.value ?? null) : null;
        committer.poke();
      },
    );
  }

  #retryLater(): void {
    this.#retry ??= new Timeout(this.#leader.options.clock);
    if (this.#retry.isSet) return;
    this.#retry.set(RETRY_MS, () => {
      for (const [id, { hasFailed }] of this.#readings) if (hasFailed === true) this.#readings.delete(id);
      this.#leader.committer.poke();
    });
  }
}

/** Reads only the segment that has the payload, since the loss of another may be why the task has failed. */
function payloadOf(cold: ColdReader, task: Task | undefined): JsonText | undefined {
  const payload = task?.spec.payload;
  if (task === undefined || !isStub(payload)) return textIn(payload);
  const base = baseOf(task, payload);
  if (base !== undefined) return textIn(cold.based(task.spec.id, payload, base));
  return cold.pieces(task)?.find((piece) => 'payload' in piece)?.payload;
}
