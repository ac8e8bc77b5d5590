/** The condition of a source's attempt: its lag, why it waits, and whether it must end. Heartbeats and the agent's log report it. */
import { problemReason, PROBLEM_TEXT_MAX } from '../../domain/base/work-problems.ts';
import {
  sourceRemedy,
  stopCodes,
  type SourceProblem,
  type StopCause,
  type WaitCause,
} from '../../domain/sources/source-problems.ts';
import { backoffMs } from '../../lib/backoff.ts';
import { firstCharacters } from '../../lib/cut-text.ts';
import type { WorkflowAttempt } from '../../runtime/agent/workflows/workflow-attempt.ts';
import { DoNotRetry } from '../../values/errors/do-not-retry.ts';
import type { AssignedSource, SourceReading, SourceWarning } from '../../wire/messages/source-work.ts';
import type { SourceDefinition, SourceHost } from './types.ts';
import { given } from '../../domain/base/fields.ts';
import { committedPosition } from '../../domain/sources/sources-model.ts';

export interface SourceRun {
  readonly definition: SourceDefinition;
  readonly host: SourceHost;
  readonly attempt: WorkflowAttempt;
  /** Of the task. */
  readonly id: string;
  readonly signal: AbortSignal;
  /** As of the assignment. */
  readonly stored: NonNullable<AssignedSource['stored']>;
}

interface Wait extends SourceProblem<WaitCause> {
  /** The id of the task that holds the source up. */
  readonly heldBy?: string | undefined;
}

/** Lets the agent's changed profile reach the leader, which would otherwise assign the source to it again. */
const WITHDRAWAL_MS = 1_000;
const pace = { baseMs: 10, maxMs: 2_000 };
/** How long a wait lasts before it is logged. Elections and bursts cause short ones. */
const quietMs: Readonly<Record<WaitCause, number>> = {
  missing: 0,
  forbidden: 0,
  retention: 0,
  unavailable: 10_000,
  full: 10_000,
  paused: Infinity,
  version: 0,
};

export class SourceCondition {
  lag: number | null = null;
  isOver = false;
  /** The committed position, or null before the first commit in this stream. */
  position: number | null;
  /** The time of the oldest message that is known not to be done. */
  behindSince: number | undefined;
  /** The stream's first sequence, once that is known. */
  first: number | undefined;
  readonly #warnings: SourceWarning[] = [];
  readonly #run: SourceRun;
  #wait: (Wait & { readonly since: number; readonly tries: number }) | null = null;
  #logged: WaitCause | null = null;
  #wake: (() => void) | null = null;

  constructor(run: SourceRun) {
    this.#run = run;
    this.position = committedPosition(run.stored);
  }

  get reading(): SourceReading {
    const reading = {
      lag: this.lag,
      ...given({ first: this.first }),
      ...((this.lag ?? 0) > 0 && given({ behindSince: this.behindSince })),
      ...(this.#warnings.length > 0 && { warnings: this.#warnings }),
    };
    if (this.#wait === null) return reading;
    const { cause, text, since, heldBy } = this.#wait;
    const forMs = Math.max(0, this.#run.attempt.now() - since);
    return {
      ...reading,
      wait: { cause, text: firstCharacters(text, PROBLEM_TEXT_MAX), forMs, ...given({ heldBy }) },
    };
  }

  /** Resolves when it is time to try again, which is after at most `maxMs`. */
  async wait({ cause, text, heldBy }: Wait, maxMs = pace.maxMs): Promise<void> {
    this.throwIfOver();
    const { attempt } = this.#run;
    const { since = attempt.now(), tries = 0 } = (this.#wait?.cause === cause ? this.#wait : null) ?? {};
    this.#wait = { cause, text, heldBy, since, tries: tries + 1 };
    if (this.#logged !== cause && attempt.now() - since >= quietMs[cause]) {
      this.#logged = cause;
      this.#warn('waits', cause, text);
    }
    await this.sleep(backoffMs({ ...pace, maxMs, failures: tries + 1, randomness: attempt.randomness() }));
  }

  /** Logs the warning, and keeps it in the status for the rest of the attempt. */
  caution({ text, remedy }: SourceWarning): void {
    const { host, definition, id: task } = this.#run;
    this.#warnings.push({ text: firstCharacters(text, PROBLEM_TEXT_MAX), remedy });
    host.log.warn(
      { source: definition.name, task },
      `source ${definition.name}: ${problemReason({ text, remedy })}`,
    );
  }

  /** Leaves the source to other agents for good, and rejects. */
  async withdraw(text: string): Promise<void> {
    const { host, definition } = this.#run;
    this.caution({
      text: `${text}, so it moves to another agent`,
      remedy: 'restart this agent, and connect with `maxReconnectAttempts: -1`',
    });
    host.withdraw(definition.name);
    await this.sleep(WITHDRAWAL_MS);
    this.handBack();
    this.throwIfOver();
  }

  progressed(): void {
    const { host, definition } = this.#run;
    if (this.#logged !== null)
      host.log.info({ source: definition.name }, `source ${definition.name} continues`);
    this.#wait = this.#logged = null;
  }

  async sleep(ms: number): Promise<void> {
    this.throwIfOver();
    const woken = new Promise<void>((resolve) => (this.#wake = resolve));
    const clear = this.#run.attempt.setTimer(ms, 'local', () => this.#wake?.());
    await woken;
    clear();
    this.throwIfOver();
  }

  /** The error that fails the task, and so stops the source. */
  stop(cause: StopCause, text: string): Error {
    this.#warn('has stopped', cause, text);
    return Object.assign(new DoNotRetry(text), { name: 'SourceStopped', code: stopCodes[cause] });
  }

  /** Ends the attempt without using a retry. The next one continues from the stored position. */
  handBack(): void {
    this.isOver = true;
    this.#wake?.();
    void this.#run.attempt.handBack();
  }

  throwIfOver(): void {
    if (this.isOver) throw new Error('the source continues in another attempt');
  }

  #warn(what: string, cause: string, text: string): void {
    const { host, definition, id: task } = this.#run;
    const { name } = definition;
    const remedy = sourceRemedy(host.fleet, { name, task, position: this.position }, cause);
    host.log.warn(
      { source: name, task, cause },
      `source ${name} ${what}: ${problemReason({ text, remedy })}`,
    );
  }
}
