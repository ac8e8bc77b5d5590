/**
 * What a leader has given an agent to do: attempts to run, their reports on the way back, and votes. Once the agent leaves, new
 * assignments are turned away.
 */
import type { TaskId } from '../../domain/model/ids.ts';
import type { Settings } from '../../domain/settings/settings.ts';
import { attemptKey } from '../../domain/model/state.ts';
import type { Assignment, WorkMessage } from '../../wire/messages.ts';
import { RESEND_MS } from '../messaging/inbox-call.ts';
import { Attempts, type Handler } from './attempts.ts';
import { Ballots, type VoteHandler } from './ballots.ts';
import type { Standing } from './heartbeat.ts';
import { ReportOutbox } from './report-outbox.ts';
import type { AgentSurroundings } from '../messaging/surroundings.ts';

/** What the agent brings along. */
export interface WorkOptions extends AgentSurroundings {
  readonly settings: Settings;
  readonly handlers: Readonly<Record<string, Handler>>;
  readonly vote: VoteHandler | null;
  readonly standing: () => Standing;
  readonly onTerm: (term: number) => void;
  /** How many attempts have ended since this process began: counted here, shown by the node. */
  readonly ended: { completed: number; failed: number };
}

export interface AssignedWorkOptions extends WorkOptions {
  readonly isDraining: () => boolean;
  /** The leader does not know this incarnation. */
  readonly onUnknown: () => void;
  /** An attempt has begun or ended, or a report was answered. */
  readonly onChanged: () => void;
  readonly onProgress: () => void;
}

export class AssignedWork {
  readonly attempts: Attempts;
  readonly #options: AssignedWorkOptions;
  readonly #reportOutbox: ReportOutbox;
  readonly #ballots: Ballots;
  /** The leader knows that this agent leaves. */
  #isDrained = false;
  /** Came after this agent was told to leave, and before the leader knew. */
  readonly #tooLate: Assignment[] = [];

  constructor(options: AssignedWorkOptions) {
    this.#options = options;
    const { subjects, settings, id, standing, onChanged } = options;
    this.attempts = new Attempts({
      ...options,
      resultBytesMax: settings.payloadBytesMax,
      report: (report) => {
        if (report.kind === 'completed' || report.kind === 'failed') options.ended[report.kind] += 1;
        this.#reportOutbox.add(report);
      },
      // What a leader tells itself is lost with it, unless it is in the ledger.
      recordMs: () => (standing().isLeading ? RESEND_MS : null),
    });
    this.#reportOutbox = new ReportOutbox({
      ...options,
      subject: subjects.agent('report', id),
      attempts: this.attempts,
      onAnswered: onChanged,
    });
    this.#ballots = new Ballots({ ...options, subject: subjects.agent('ballot', id) });
  }

  /** Reports that the leader has not answered. */
  get unanswered(): number {
    return this.#reportOutbox.pending;
  }

  /** The same, and those of assignments that are yet to be turned away. */
  get reportsPending(): number {
    return this.unanswered + this.#tooLate.length;
  }

  take({ isUnknown, assign, abort, vote }: WorkMessage): void {
    if (isUnknown) this.#options.onUnknown();
    if (this.#options.isDraining()) for (const assignment of assign) this.#turnAway(assignment);
    else this.attempts.start(assign);
    for (const { id, attempt, reason } of abort) this.#abort(id as TaskId, attempt, reason);
    for (const request of vote) this.#ballots.ask(request);
  }

  /** Another leader: whoever was asked before will not answer. */
  askAnew(): void {
    this.#reportOutbox.askAnew();
    this.#ballots.askAnew();
  }

  sendResults(): void {
    this.#reportOutbox.sendResults();
  }

  /** The leader knows that this agent leaves: what it gives back does not come again. */
  drained(): void {
    this.#isDrained = true;
    for (const assignment of this.#tooLate.splice(0)) this.attempts.turnAway(assignment);
  }

  /** Runs and reports nothing more. */
  stop(): void {
    this.attempts.stop();
    this.#reportOutbox.stop();
  }

  /** Votes no more either. */
  close(): void {
    this.stop();
    this.#ballots.stop();
  }

  /** Assigned before the leader knew that this agent leaves. Given back sooner, it would come again. */
  #turnAway(assignment: Assignment): void {
    if (this.#isDrained) this.attempts.turnAway(assignment);
    else this.#tooLate.push(assignment);
  }

  /** What does not run any more is answered at once: somebody waits for it. */
  #abort(id: TaskId, attempt: number, reason: string): void {
    if (this.attempts.has(id, attempt)) this.attempts.abort(id, attempt, reason);
    else if (!this.#reportOutbox.carries(attemptKey(id, attempt)))
      this.#reportOutbox.add({ kind: 'returned', id, attempt });
  }
}
