/**
 * Sends one attempt's commits in order. Only one is in flight, because the leader recognises a repeat by its number alone. Commits
 * that queue up meanwhile and only save values share the next report. Results of steps that are refused for the time being are kept
 * for `held-results.ts`, and so is any commit that the value stream had no space for.
 */
import { ConclaveError, errorKinds, errorOf, type Problem } from '../../../domain/base/errors.ts';
import type { ReportedOutput } from '../../../domain/output/record-output.ts';
import { onceStateOf } from '../../../domain/workflows/step-kinds.ts';
import type { Changes } from '../../../wire/messages/workflows.ts';
import { changesBytesOf } from '../reports/stored-changes.ts';
import { RetryLater } from '../attempts/retry-later.ts';
import type { Shortage } from '../reports/shortage.ts';
import { isStreamRefusal, type StreamRefusal } from '../reports/reports.ts';
import { REFUSED_RETRY_MS, type HeldCommit, type Unstored } from './held-results.ts';
import { tooManyValuesText, type WorkflowBounds } from '../../../domain/base/workflow-bounds.ts';
import { hasOnlyValues } from '../../../domain/workflows/plain-steps.ts';
import { omitted } from '../../../domain/base/field-tables.ts';

interface Commit {
  /** Already in their stored form. */
  readonly changes: Changes;
  /** What it keeps of the attempt's output, including what earlier commits keep. */
  readonly output: ReportedOutput | undefined;
  readonly isBarrier: boolean;
  readonly resolve: () => void;
  readonly reject: (error: Error) => void;
  /** False after a shared report was refused: the refusal may concern only one of its commits. */
  mayShare: boolean;
}

export interface CommitQueueOptions {
  /** `isRepeat`: the same changes have been refused under an earlier number. */
  readonly send: (
    commit: number,
    changes: Changes,
    output: ReportedOutput | undefined,
    isRepeat: boolean,
  ) => void;
  /** Runs `again` after a pause. */
  readonly retry: (again: () => void) => void;
  readonly shortage: Pick<Shortage, 'isOngoing' | 'postpone'>;
  readonly bytesMax: number;
  /** The values that the task had at its assignment, by name. */
  readonly saved: ReadonlyMap<string, unknown>;
  readonly onStored: (changes: Changes) => void;
  /** A commit that was sent has been refused or given up. A copy of it may still be stored. */
  readonly onRefused: () => void;
  readonly bounds: WorkflowBounds;
  readonly onEmpty: () => void;
}

/** After so many temporary refusals the attempt gives up its slot, which the work that would free capacity may need. */
const REFUSALS_MAX = 5;

export class CommitQueue {
  readonly #options: CommitQueueOptions;
  readonly #waiting: Commit[] = [];
  #inFlight: readonly Commit[] = [];
  /** Names of the values that its commits have added. */
  readonly #added = new Set<string>();
  #number = 0;
  #refusals = 0;
  #closedBy: Error | null = null;
  readonly #unstored: HeldCommit[] = [];
  /** Set with the first of `#unstored`. Later commits must not overtake it, so they are refused too. */
  #postponedBy: Error | null = null;
  /** Set if the first of `#unstored` waits for the value stream. */
  #streamRefusal: StreamRefusal | undefined;

  constructor(options: CommitQueueOptions) {
    this.#options = options;
  }

  get isEmpty(): boolean {
    return this.#inFlight.length === 0;
  }

  get isOpen(): boolean {
    return this.#closedBy === null;
  }

  get unstored(): Unstored {
    const last = this.#unstored.findLastIndex(({ changes }) => hasResult(changes));
    const streamRefusal = this.#streamRefusal;
    const commits = streamRefusal === undefined ? this.#unstored.slice(0, last + 1) : this.#unstored;
    return { commits, number: this.#number, streamRefusal };
  }

  add(changes: Changes, output: ReportedOutput | undefined, isBarrier: boolean): Promise<void> {
    if (this.#closedBy !== null) return Promise.reject(this.#closedBy);
    return new Promise((resolve, reject) => {
      this.#waiting.push({
        changes,
        output,
        isBarrier,
        resolve,
        reject,
        mayShare: hasOnlyValues(changes.index === undefined ? changes : omitted(changes, ['index'])),
      });
      if (this.isEmpty) this.#sendNext();
    });
  }

  /** The leader's answer to the report in flight. `refusal` is null if it was recorded. */
  answered(refusal: Problem | null): void {
    const sent = this.#inFlight;
    if (sent.length === 0) return;
    const { shortage } = this.#options;
    // A source has no slot to give up, and repeats its commits at its own pace.
    const isTemporary =
      refusal !== null && errorKinds[refusal.code].isRetryable && sent[0]?.changes.source === undefined;
    if (isTemporary && !isStreamRefusal(refusal) && !shortage.isOngoing && ++this.#refusals < REFUSALS_MAX) {
      this.#options.retry(() => this.#send());
      return;
    }
    if (refusal !== null) this.#options.onRefused();
    if (refusal === null) for (const commit of sent) this.#stored(commit);
    else if (isStreamRefusal(refusal)) this.#awaitStream(sent, refusal);
    else if (isTemporary) this.#postpone(sent, retryLaterFor(refusal, shortage.postpone()));
    else if (sent.length === 1) sent[0]?.reject(errorOf(refusal));
    else this.#waiting.unshift(...sent.map((each) => ({ ...each, mayShare: false })));
    this.#sendNext();
  }

  /** Rejects every unanswered and future commit. */
  close(reason: Error): void {
    this.#closedBy ??= reason;
    if (!this.isEmpty) this.#options.onRefused();
    for (const { reject } of [...this.#inFlight, ...this.#waiting.splice(0)]) reject(reason);
    this.#sendNext();
  }

  #stored({ changes, resolve }: Commit): void {
    for (const { name } of changes.values ?? []) if (!this.#options.saved.has(name)) this.#added.add(name);
    this.#options.onStored(changes);
    resolve();
  }

  /** Refuses the commits that would add a value to a task that has the most. The leader would take a round trip for each. */
  #refuseAdditions(): void {
    const { saved, bounds } = this.#options;
    if (saved.size + this.#added.size < bounds.values || this.#waiting.length <= 1) return;
    const error = new ConclaveError('TOO_LARGE', tooManyValuesText(bounds));
    for (const commit of this.#waiting.splice(0)) {
      if (commit.changes.values?.some(({ name }) => !saved.has(name) && !this.#added.has(name)) === true)
        commit.reject(error);
      else this.#waiting.push(commit);
    }
  }

  /** Every such commit is held, whatever it stores: another attempt would only produce the same large value again. */
  #awaitStream(commits: readonly Commit[], refusal: StreamRefusal): void {
    this.#streamRefusal = refusal;
    const barriers = commits.map((each) => ({ ...each, isBarrier: true }));
    this.#postpone(barriers, retryLaterFor(refusal, REFUSED_RETRY_MS));
  }

  #postpone(commits: readonly Commit[], error: Error): void {
    for (const { changes, output, isBarrier, reject } of commits) {
      if (isBarrier || hasResult(changes)) {
        this.#unstored.push({ changes: withoutBeginnings(changes), output });
        this.#postponedBy = error;
      }
      reject(error);
    }
  }

  #sendNext(): void {
    if (this.#postponedBy !== null) this.#postpone(this.#waiting.splice(0), this.#postponedBy);
    this.#refuseAdditions();
    this.#refusals = 0;
    this.#inFlight = this.#waiting.splice(0, this.#sharing());
    if (this.isEmpty) this.#options.onEmpty();
    else this.#send();
  }

  #send(): void {
    const first = this.#inFlight[0];
    if (first === undefined) return;
    this.#number += 1;
    this.#options.send(
      this.#number,
      this.#inFlight.length === 1 ? first.changes : merged(this.#inFlight),
      this.#inFlight.at(-1)?.output,
      this.#refusals > 0,
    );
  }

  /** How many of the waiting commits go into the next report. */
  #sharing(): number {
    if (this.#waiting.length <= 1) return this.#waiting.length;
    let bytes = 0;
    const end = this.#waiting.findIndex(({ changes, mayShare }) => {
      bytes += changesBytesOf(changes);
      return !mayShare || bytes > this.#options.bytesMax;
    });
    return end === -1 ? this.#waiting.length : Math.max(1, end);
  }
}

/** The failure of a step with `atMostOnce` counts, since no later attempt could produce it again. */
function hasResult({ values = [] }: Changes): boolean {
  return values.some((each) => each.kind === 'step' || onceStateOf(each) === 'stopped');
}

/** A step with `atMostOnce` does not run if its beginning is refused. Stored later, that record would make it look cut off. */
function withoutBeginnings(changes: Changes): Changes {
  const values = changes.values?.filter((each) => onceStateOf(each) !== 'running');
  return values === undefined ? changes : { ...changes, values };
}

function retryLaterFor({ code, message }: Problem, afterMs: number): RetryLater {
  return Object.assign(new RetryLater({ afterMs, message }), { code });
}

function merged(commits: readonly Commit[]): Changes {
  const values = commits.flatMap(({ changes }) => changes.values ?? []);
  const index = commits.at(-1)?.changes.index;
  return { values: [...new Map(values.map((each) => [each.name, each])).values()], ...(index && { index }) };
}
