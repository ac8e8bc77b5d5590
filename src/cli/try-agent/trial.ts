/**
 * The context of a check: the agent's process, the scripted leader, and helpers that wait for the agent. A process is reused
 * until a check fails or needs a new one.
 */
import { FORMAT_LATEST } from '../../domain/base/format-table.ts';
import type { AgentId } from '../../domain/base/ids.ts';
import type { NatsBus } from '../../nats/bus/bus.ts';
import type { InboxMessage, WorkMessage } from '../../wire/messages/work.ts';
import type { JoinMessage } from '../../wire/messages/members.ts';
import { subjectsOf } from '../../wire/subjects.ts';
import { within } from '../time-limit.ts';
import {
  LEADER_TERM,
  ScriptedLeader,
  type Received,
  type SentReport,
  type ShownMessage,
} from './scripted-leader.ts';
import { TriedProcess } from './tried-process.ts';

/** The agent violated a rule. The message describes what it did. */
export class Broken extends Error {
  override readonly name = 'Broken';
}

export interface TrialOptions {
  readonly bus: NatsBus;
  /** Where the agent finds NATS. */
  readonly url: string;
  /** The agent's program and its arguments. */
  readonly command: readonly string[];
  /** The agent's environment, to which the fleet's variables are added. */
  readonly env: NodeJS.ProcessEnv;
  /** Timeout for an expected message. */
  readonly patienceMs: number;
}

type Joining = Extract<JoinMessage, { kind: 'join' }>;
export type Outcome = Exclude<SentReport, { kind: 'started' | 'saved' | 'late' | 'wrote' }>;
/** The task types that the checks assign. */
export type TrialType = 'echo' | 'slow' | 'fail' | 'keep' | 'tell' | 'half' | 'flow';

/** An attempt that the agent was given. */
export interface GivenAttempt {
  readonly id: string;
  readonly attempt: number;
}

const agent = 'tried' as AgentId;
/** Minimum time allowed for a process to start and send its first message. */
const START_MS = 30_000;
export const SHORT_INTERVAL_MS = 250;
const SOON_HEARTBEATS = 8;
/** Interval for resending unanswered work, as a leader does. */
const RESEND_MS = 500;
/** How long to wait before concluding that a message gets no reply. */
export const SILENCE_MS = 250;

export class Trial {
  readonly #options: TrialOptions;
  readonly #waiting: (() => void)[] = [];
  #leader: ScriptedLeader | null = null;
  #process: TriedProcess | null = null;
  /** The agent's first join, or null if it has not been admitted. */
  #join: Joining | null = null;
  #tasks = 0;
  #fleets = 0;

  constructor(options: TrialOptions) {
    this.#options = options;
  }

  /** Throws unless a process was started. */
  get leader(): ScriptedLeader {
    if (this.#leader === null) throw new Error('no agent was started');
    return this.#leader;
  }

  get process(): TriedProcess {
    if (this.#process === null) throw new Error('no agent was started');
    return this.#process;
  }

  /** The join message of the current process. */
  get join(): Joining {
    if (this.#join === null) throw new Error('no agent has joined');
    return this.#join;
  }

  /** The messages exchanged with the current process, and its last lines of output. */
  get evidence(): { readonly messages: readonly ShownMessage[]; readonly lastWords: readonly string[] } {
    return { messages: this.leader.messages, lastWords: this.process.lastWords };
  }

  /** Starts a process, leaves its joins unanswered, and returns the first one. */
  async arrival(): Promise<Received<JoinMessage>> {
    this.#start();
    this.leader.manner.join = () => null;
    return this.until('join', () => this.leader.joins[0], START_MS);
  }

  /** Starts a new process and admits it at once. */
  async fresh(): Promise<void> {
    this.#start();
    const first = await this.until('join', () => this.leader.joins[0], START_MS);
    this.#join = asJoin(first.value);
  }

  /** Ensures an admitted agent, reusing the current one unless it has ended, with a short heartbeat interval. */
  async joined(): Promise<void> {
    if (this.#join === null || this.process.end !== null) await this.fresh();
    if (this.leader.intervalMs !== SHORT_INTERVAL_MS) this.leader.directInterval(SHORT_INTERVAL_MS);
  }

  /** Kills the process and discards its messages. */
  end(): void {
    this.#process?.kill();
    this.#leader?.close();
    this.#process = null;
    this.#leader = null;
    this.#join = null;
  }

  /**
   * Waits until `find` returns a value. Throws `Broken` on timeout, or if the agent exits or sends an invalid message, and
   * `INVALID` if it cannot be started. `what` names the expected action, such as `join again`.
   */
  async until<T>(what: string, find: () => T | undefined | false, patienceMs = 0): Promise<T> {
    const waitMs = Math.max(patienceMs, this.#options.patienceMs);
    const endsAt = performance.now() + waitMs;
    for (;;) {
      const found = find();
      if (found !== undefined && found !== false) return found;
      this.checkManners();
      const { end, startProblem } = this.process;
      if (startProblem !== null) throw startProblem;
      if (end !== null) throw new Broken(`${end.how}; expected it to ${what}`);
      const leftMs = endsAt - performance.now();
      if (leftMs <= 0) throw new Broken(`it did not ${what} within ${waitMs} ms`);
      await this.#change(leftMs);
    }
  }

  /** Like `until`, with a deadline counted in heartbeats. That fails quickly, yet stretches on a slow machine. */
  async soon(what: string, find: () => boolean): Promise<void> {
    const { heartbeats } = this.leader;
    const last = heartbeats.length + SOON_HEARTBEATS;
    await this.until(what, () => find() || heartbeats.length >= last);
    if (!find()) throw new Broken(`it did not ${what} within ${SOON_HEARTBEATS} heartbeats`);
  }

  /** Throws `Broken` if the agent has sent an invalid message. */
  checkManners(): void {
    const [refused] = this.#leader?.refused ?? [];
    if (refused !== undefined) throw new Broken(refused);
  }

  /** Sends work repeatedly until it is acknowledged, as a leader does. */
  async send(work: Partial<WorkMessage>): Promise<void> {
    const message = this.work(work);
    const endsAt = performance.now() + this.#options.patienceMs;
    while (performance.now() < endsAt) {
      const outcome = await this.leader.ask(message, RESEND_MS);
      this.checkManners();
      if (outcome.kind === 'reply') return;
      if (outcome.kind === 'noResponders') await this.#change(RESEND_MS / 4);
    }
    throw new Broken('work got no reply');
  }

  work(work: Partial<WorkMessage>): WorkMessage {
    const to = this.join.incarnation;
    const nothing = { assign: [], abort: [], vote: [], isUnknown: false };
    const withAssignments = work.assign && { at: Date.now(), format: FORMAT_LATEST };
    return { kind: 'work', term: LEADER_TERM, to, ...nothing, ...withAssignments, ...work };
  }

  probe(): InboxMessage {
    return { kind: 'probe', term: LEADER_TERM };
  }

  /** A new attempt of a new task. */
  assignment(type: TrialType, payload: unknown): WorkMessage['assign'][number] {
    this.#tasks += 1;
    const id = `${type}_${this.#tasks}`;
    return {
      id,
      attempt: 1,
      fencingToken: LEADER_TERM,
      attemptToken: LEADER_TERM,
      type,
      payload,
      target: null,
      priority: 5,
    };
  }

  /** The outcomes that the agent has reported for an attempt. */
  outcomes({ id, attempt }: GivenAttempt): Received<Outcome>[] {
    return this.leader.reports.flatMap(({ at, value }) =>
      value.kind !== 'started' &&
      value.kind !== 'saved' &&
      value.kind !== 'late' &&
      value.kind !== 'wrote' &&
      value.id === id &&
      value.attempt === attempt
        ? [{ at, value }]
        : [],
    );
  }

  outcome(given: GivenAttempt): Promise<Received<Outcome>> {
    return this.until(`report the outcome of ${given.id}`, () => this.outcomes(given)[0]);
  }

  /** A barrier: once the agent has completed an `echo` task, it has processed all earlier messages. */
  async catchUp(): Promise<void> {
    const given = this.assignment('echo', null);
    await this.send({ assign: [given] });
    await this.outcome(given);
  }

  /** Waits for `count` more heartbeats. */
  async heartbeats(count: number): Promise<void> {
    const { heartbeats } = this.leader;
    const before = heartbeats.length;
    await this.until('go on beating', () => heartbeats.length >= before + count);
  }

  #start(): void {
    this.end();
    const { bus, url, command, env } = this.#options;
    // Use a new fleet name, so that late messages from the previous process are not received.
    this.#fleets += 1;
    const subjects = subjectsOf(`trial_${this.#fleets}`);
    const onMessage = (): void => {
      for (const look of this.#waiting.splice(0)) look();
    };
    this.#leader = new ScriptedLeader({ bus, subjects, agent, onMessage });
    const told = { NATS_URL: url, CONCLAVE_FLEET: subjects.fleet, CONCLAVE_AGENT_ID: agent };
    this.#process = new TriedProcess(command, { env: { ...env, ...told }, onEnd: onMessage });
  }

  async #change(ms: number): Promise<void> {
    await within(ms, new Promise<void>((resolve) => this.#waiting.push(resolve)));
  }
}

function asJoin(message: JoinMessage): Joining {
  if (message.kind !== 'join') throw new Broken(`it sent ${message.kind} before joining`);
  return message;
}
