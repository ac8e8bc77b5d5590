/**
 * What a check has to work with: a process of the agent, the scripted leader, and waiting for what the agent does. A process
 * serves one check after the other, until one of them fails or needs a new one.
 */
import type { AgentId } from '../../domain/model/ids.ts';
import type { NatsBus } from '../../nats/bus/bus.ts';
import type { InboxMessage, JoinMessage, WorkMessage } from '../../wire/messages.ts';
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

/** The agent does not do what the check is about: the message says what it did. */
export class Broken extends Error {
  override readonly name = 'Broken';
}

export interface TrialOptions {
  readonly bus: NatsBus;
  /** Where the agent finds NATS. */
  readonly url: string;
  /** The agent's program and its arguments. */
  readonly command: readonly string[];
  /** Its environment, but for what it is told about its fleet. */
  readonly env: NodeJS.ProcessEnv;
  /** How long it waits for a message. */
  readonly patienceMs: number;
}

type Joining = Extract<JoinMessage, { kind: 'join' }>;
export type Outcome = Exclude<SentReport, { kind: 'started' }>;

/** An attempt that the agent was given. */
export interface GivenAttempt {
  readonly id: string;
  readonly attempt: number;
}

const agent = 'tried' as AgentId;
/** A process has so long until it is heard for the first time, at least. */
const START_MS = 30_000;
export const SHORT_INTERVAL_MS = 250;
const SOON_BEATS = 8;
/** As a leader repeats what is not answered. */
const RESEND_MS = 500;
/** What is to stay unanswered is waited for so long. */
export const SILENCE_MS = 250;

export class Trial {
  readonly #options: TrialOptions;
  readonly #waiting: (() => void)[] = [];
  #leader: ScriptedLeader | null = null;
  #process: TriedProcess | null = null;
  /** What it said first; null: it has not been let in. */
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

  /** The join of the process that runs. */
  get join(): Joining {
    if (this.#join === null) throw new Error('no agent has joined');
    return this.#join;
  }

  /** What was said since the process that runs was started, and what it wrote last. */
  get evidence(): { readonly messages: readonly ShownMessage[]; readonly lastWords: readonly string[] } {
    return { messages: this.leader.messages, lastWords: this.process.lastWords };
  }

  /** Starts a process whose joins stay unanswered, and gives the first of them. */
  async arrival(): Promise<Received<JoinMessage>> {
    this.#start();
    this.leader.manner.join = () => null;
    return this.until('join', () => this.leader.joins[0], START_MS);
  }

  /** Starts a new process, which is let in at once. */
  async fresh(): Promise<void> {
    this.#start();
    const first = await this.until('join', () => this.leader.joins[0], START_MS);
    this.#join = asJoin(first.value);
  }

  /** An agent that is let in, the one that runs or a new one, and beats often. */
  async joined(): Promise<void> {
    if (this.#join === null) await this.fresh();
    if (this.leader.intervalMs !== SHORT_INTERVAL_MS) this.leader.orderInterval(SHORT_INTERVAL_MS);
  }

  /** Ends the process, and forgets what it said. */
  end(): void {
    this.#process?.kill();
    this.#leader?.close();
    this.#process = null;
    this.#leader = null;
    this.#join = null;
  }

  /**
   * What `find` finds as soon as it finds something. Throws `Broken` when that takes too long, when the agent ends, or says what no
   * leader takes; `INVALID` when it cannot be started. `what`: what the agent is to do, `join again`.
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
      if (end !== null) throw new Broken(`${end.how}; it was to ${what}`);
      const leftMs = endsAt - performance.now();
      if (leftMs <= 0) throw new Broken(`it did not ${what} within ${waitMs} ms`);
      await this.#change(leftMs);
    }
  }

  /** As `until`, for what must not take long: what never comes is found out soon, and a slow machine beats slowly, too. */
  async soon(what: string, find: () => boolean): Promise<void> {
    const { beats } = this.leader;
    const last = beats.length + SOON_BEATS;
    await this.until(what, () => find() || beats.length >= last);
    if (!find()) throw new Broken(`it did not ${what} within ${SOON_BEATS} heartbeats`);
  }

  /** Throws if the agent has said what no leader takes. */
  checkManners(): void {
    const [refused] = this.#leader?.refused ?? [];
    if (refused !== undefined) throw new Broken(refused);
  }

  /** Sends work, again and again until it is answered, as a leader does. */
  async send(work: Partial<WorkMessage>): Promise<void> {
    const message = this.work(work);
    const endsAt = performance.now() + this.#options.patienceMs;
    while (performance.now() < endsAt) {
      const outcome = await this.leader.ask(message, RESEND_MS);
      this.checkManners();
      if (outcome.kind === 'reply') return;
      if (outcome.kind === 'noResponders') await this.#change(RESEND_MS / 4);
    }
    throw new Broken('work was not answered');
  }

  work(work: Partial<WorkMessage>): WorkMessage {
    const to = this.join.incarnation;
    const nothing = { assign: [], abort: [], vote: [], isUnknown: false };
    return { kind: 'work', term: LEADER_TERM, to, ...nothing, ...work };
  }

  probe(): InboxMessage {
    return { kind: 'probe', term: LEADER_TERM };
  }

  /** A new attempt of a new task. */
  assignment(type: 'echo' | 'slow' | 'fail', payload: unknown): WorkMessage['assign'][number] {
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

  /** Outcomes that the agent has reported of it. */
  outcomes({ id, attempt }: GivenAttempt): Received<Outcome>[] {
    return this.leader.reports.flatMap(({ at, value }) =>
      value.kind !== 'started' && value.id === id && value.attempt === attempt ? [{ at, value }] : [],
    );
  }

  outcome(given: GivenAttempt): Promise<Received<Outcome>> {
    return this.until(`report the outcome of ${given.id}`, () => this.outcomes(given)[0]);
  }

  /** Gives the agent something to echo and waits for the result: by then it has looked at all that it was sent before. */
  async catchUp(): Promise<void> {
    const given = this.assignment('echo', null);
    await this.send({ assign: [given] });
    await this.outcome(given);
  }

  /** So many heartbeats from now on. */
  async beats(count: number): Promise<void> {
    const { beats } = this.leader;
    const before = beats.length;
    await this.until('go on beating', () => beats.length >= before + count);
  }

  #start(): void {
    this.end();
    const { bus, url, command, env } = this.#options;
    // A fleet of its own: what the process before has left on the way does not arrive here.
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
  if (message.kind !== 'join') throw new Broken(`it says ${message.kind} before it has joined`);
  return message;
}
