/**
 * A fake leader for one agent. It answers as each check directs and records every message. To the agent it is
 * indistinguishable from a real leader.
 */
import type { Problem } from '../../domain/base/errors.ts';
import { FORMAT_LATEST } from '../../domain/base/format-table.ts';
import { defaultSettings } from '../../domain/settings/settings.ts';
import type { AgentId } from '../../domain/base/ids.ts';
import type { NatsBus } from '../../nats/bus/bus.ts';
import type { Incoming, RequestOutcome, Subscription } from '../../ports.ts';
import type { ReportReply } from '../../wire/messages/answers.ts';
import { answer, refuse } from '../../runtime/messaging/respond.ts';
import { contentTypes, encode, formatOf, type Format } from '../../wire/encoding/codec.ts';
import { FetchSchema, type WorkflowPage } from '../../wire/messages/workflows.ts';
import {
  BacklogReplySchema,
  OutputSchema,
  type BacklogReply,
  type WrittenPiece,
} from '../../wire/messages/output.ts';
import { validatorFor, validatorForEither, type MessageValidator } from '../../wire/validation/validator.ts';
import { BallotSchema, type BallotMessage } from '../../wire/messages/votes.ts';
import {
  HeartbeatSchema,
  type HeartbeatMessage,
  type DirectivesMessage,
} from '../../wire/messages/heartbeats.ts';
import {
  InboxReplySchema,
  ReportSchema,
  type InboxMessage,
  type InboxReply,
  type ReportMessage,
} from '../../wire/messages/work.ts';
import { JoinSchema, type JoinMessage } from '../../wire/messages/members.ts';
import { toJsonText, encodedFor, storedFrom, fromJsonText } from '../../wire/encoding/json-text.ts';
import type { AgentOperation, Subjects } from '../../wire/subjects.ts';

/** The reply to send, or null for none. */
export type ScriptedAnswer = { readonly value: object } | { readonly problem: Problem } | null;

/** The scripted reply to each kind of request. */
export interface Manner {
  join: (message: JoinMessage) => ScriptedAnswer;
  report: (message: ReportMessage) => ScriptedAnswer;
  ballot: (message: BallotMessage) => ScriptedAnswer;
  /** The page for a cursor, with plain values. */
  fetch: (cursor: string) => WorkflowPage | null;
}

export interface Received<T> {
  /** Milliseconds since the scripted leader started. */
  readonly at: number;
  readonly value: T;
}

/** A recorded message, for display. */
export interface ShownMessage extends Received<unknown> {
  readonly from: 'agent' | 'leader';
  /** Such as `join` or `answer to work`. */
  readonly what: string;
}

export type SentReport = ReportMessage['reports'][number];

/** The outcome of a request to the agent's inbox. */
export type TriedOutcome = { readonly kind: 'reply'; readonly reply: InboxReply } | RequestOutcome;

export const LEADER_TERM = 7;
const position = { term: LEADER_TERM, sequence: 1 };
/** What a leader says about its term, in its directives and in its reply to a join. */
const ownTerm = {
  incarnation: 'scripted-leader',
  term: LEADER_TERM,
  fencingToken: LEADER_TERM,
  terms: [{ term: LEADER_TERM, sequence: LEADER_TERM, startedAt: 0 }],
};
const DIRECTIVES_MS = 1_000;

const joinValidator = validatorFor(JoinSchema) as MessageValidator<JoinMessage>;
const reportValidator = validatorForEither(
  'fetch',
  validatorFor(FetchSchema),
  validatorFor(ReportSchema) as MessageValidator<ReportMessage>,
);
const outputValidator = validatorFor(OutputSchema);
const backlogValidator = validatorFor(BacklogReplySchema);
const ballotValidator = validatorFor(BallotSchema);
const heartbeatValidator = validatorFor(HeartbeatSchema);
const inboxReplyValidator = validatorFor(InboxReplySchema);

export class ScriptedLeader {
  readonly joins: Received<JoinMessage>[] = [];
  readonly heartbeats: Received<HeartbeatMessage>[] = [];
  readonly reports: Received<SentReport>[] = [];
  readonly ballots: Received<BallotMessage>[] = [];
  /** The published output, by task. */
  readonly output = new Map<string, WrittenPiece[]>();
  /** Every message, in order. */
  readonly messages: ShownMessage[] = [];
  /** Why each invalid message from the agent was rejected. */
  readonly refused: string[] = [];
  manner: Manner = friendly(() => this.#intervalMs);
  readonly #bus: NatsBus;
  readonly #subjects: Subjects;
  readonly #agent: AgentId;
  readonly #onMessage: () => void;
  readonly #startedAt = performance.now();
  readonly #timer: NodeJS.Timeout;
  readonly #subscriptions: Subscription[] = [];
  #intervalMs = DIRECTIVES_MS;
  #format: Format = 'json';

  /** `onMessage` is called when a message arrives or a request ends. */
  constructor(options: {
    readonly bus: NatsBus;
    readonly subjects: Subjects;
    readonly agent: AgentId;
    readonly onMessage: () => void;
  }) {
    this.#bus = options.bus;
    this.#subjects = options.subjects;
    this.#agent = options.agent;
    this.#onMessage = options.onMessage;
    this.#hear('heartbeat', heartbeatValidator, (value) => this.heartbeats.push(value));
    this.#hear('join', joinValidator, (heard) => {
      const { value } = heard;
      this.joins.push(heard);
      if (value.kind === 'join') this.#format = value.profile.encoding ?? 'json';
      return this.manner.join(value);
    });
    this.#hear('report', reportValidator, ({ at, value }, format) => {
      if ('fetch' in value) {
        const page = this.manner.fetch(value.fetch.cursor);
        return { value: { term: LEADER_TERM, page: page && encodedPage(page, this.#format) } };
      }
      for (const report of value.reports) this.reports.push({ at, value: withResult(report, format) });
      return this.manner.report(value);
    });
    this.#hear('ballot', ballotValidator, (heard) => {
      this.ballots.push(heard);
      return this.manner.ballot(heard.value);
    });
    const output = this.#subjects.output('*', this.#agent);
    this.#subscriptions.push(this.#bus.subscribe(output, (message) => this.#published(message)));
    this.#timer = setInterval(() => this.#say(), DIRECTIVES_MS);
  }

  now(): number {
    return performance.now() - this.#startedAt;
  }

  /** The heartbeat interval required of the agent. */
  get intervalMs(): number {
    return this.#intervalMs;
  }

  /** Announces a new heartbeat interval at once, and in every later reply to a join. */
  directInterval(ms: number): void {
    this.#intervalMs = ms;
    this.#show('leader', 'orders', this.#say());
  }

  /** The reply to a message with `count` reports. */
  recorded(count: number, answer: ReportReply['answers'][number] = 'recorded'): ScriptedAnswer {
    return { value: { term: LEADER_TERM, answers: Array.from({ length: count }, () => answer) } };
  }

  /** From now on, accepts every request. */
  beFriendly(): void {
    this.manner = friendly(() => this.#intervalMs);
  }

  /** Sends a request to the agent's inbox and waits for the reply. */
  ask(message: InboxMessage, timeoutMs: number): Promise<TriedOutcome> {
    this.#show('leader', message.kind, message);
    return new Promise((resolve) => {
      this.#bus.request({ ...this.#toInbox(message), timeoutMs }, (outcome) => {
        resolve(this.#answered(message, outcome));
        this.#onMessage();
      });
    });
  }

  /** Asks for output as a reader does. Resolves with null if there is no valid reply. */
  askBacklog(
    query: { id: string; attempt: number; after: number },
    timeoutMs: number,
  ): Promise<BacklogReply | null> {
    this.#show('leader', 'backlog', query);
    const request = { subject: this.#subjects.backlog(this.#agent), data: encode(query, 'json'), timeoutMs };
    return new Promise((resolve) => {
      this.#bus.request(request, (outcome) =>
        resolve(
          outcome.kind === 'reply' ? this.#admit('answer to backlog', backlogValidator, outcome) : null,
        ),
      );
    });
  }

  /** Publishes without expecting a reply, as a leader does to tell an agent that it is unknown. */
  tell(message: InboxMessage): void {
    this.#show('leader', `${message.kind}, no reply requested`, message);
    this.#bus.publish(this.#toInbox(message));
  }

  close(): void {
    clearInterval(this.#timer);
    for (const subscription of this.#subscriptions) subscription.close();
  }

  #toInbox(message: InboxMessage) {
    const format = this.#format;
    const headers = { 'Content-Type': contentTypes[format] };
    const data = encode(withPayloads(message, format), format);
    return { subject: this.#subjects.inbox(this.#agent), data, headers };
  }

  #answered(message: InboxMessage, outcome: RequestOutcome): TriedOutcome {
    if (outcome.kind !== 'reply') return outcome;
    const reply = this.#admit(`answer to ${message.kind}`, inboxReplyValidator, outcome);
    return reply === null ? { kind: 'timeout' } : { kind: 'reply', reply };
  }

  #published(message: Incoming): void {
    const pieces = this.#admit('output', outputValidator, message)?.pieces ?? [];
    const task = message.subject.split('.').at(-2) ?? '';
    this.output.set(task, [...(this.output.get(task) ?? []), ...pieces]);
    this.#onMessage();
  }

  /** Records a message from the agent. Returns null if it is invalid. */
  #admit<T>(
    what: string,
    validator: MessageValidator<T>,
    { data, headers }: Pick<Incoming, 'data' | 'headers'>,
  ): T | null {
    const admitted = validator.admit(data, headers);
    if (admitted.kind === 'bad') {
      this.#refuse(what, admitted.problem, data);
      return null;
    }
    this.#show('agent', what, admitted.value);
    return admitted.value;
  }

  #hear<T>(
    operation: AgentOperation,
    validator: MessageValidator<T>,
    take: (heard: Received<T>, format: Format) => unknown,
  ): void {
    const subscription = this.#bus.subscribe(this.#subjects.agent(operation, this.#agent), (message) => {
      const admitted = validator.admit(message.data, message.headers);
      if (admitted.kind === 'bad') {
        this.#refuse(operation, admitted.problem, message.data);
        if (message.replyTo !== null) refuse(message, admitted.problem, position);
      } else {
        this.#show('agent', operation, admitted.value);
        const format = formatOf(message.data, message.headers);
        const answer = take({ at: this.now(), value: admitted.value }, format);
        if (operation !== 'heartbeat') this.#answer(operation, message, answer as ScriptedAnswer);
      }
      this.#onMessage();
    });
    this.#subscriptions.push(subscription);
  }

  #answer(operation: AgentOperation, message: Incoming, given: ScriptedAnswer): void {
    if (!this.#subjects.isReply(message.replyTo, this.#agent) || message.replyTo === null) {
      this.refused.push(`a ${operation} must be a request; its reply subject begins with _INBOX`);
      return;
    }
    if (given === null) return;
    if ('problem' in given) refuse(message, given.problem, position);
    else answer(message, given.value, position);
    this.#show('leader', `answer to ${operation}`, 'problem' in given ? given.problem : given.value);
  }

  /** Publishes the directives that a leader repeats throughout its term. */
  #say(): DirectivesMessage {
    const orders: DirectivesMessage = {
      ...ownTerm,
      heartbeatIntervalMs: this.#intervalMs,
      repeatMs: DIRECTIVES_MS,
      standbys: [],
      hasRoom: false,
      entryBytesMax: defaultSettings.entryBytesMax,
      ledgerAt: Date.now(),
    };
    const subject = this.#subjects.agent('orders', 'leader' as AgentId);
    const headers = { 'Content-Type': contentTypes.json };
    this.#bus.publish({ subject, data: encode(orders, 'json'), headers });
    return orders;
  }

  #refuse(what: string, { message }: Problem, data: Uint8Array): void {
    this.refused.push(`its ${what} is refused: ${message}`);
    this.#show('agent', `${what}, refused`, new TextDecoder().decode(data));
  }

  #show(from: ShownMessage['from'], what: string, value: unknown): void {
    this.messages.push({ at: this.now(), from, what, value });
  }
}

/** Encodes the payloads for the agent's format. */
function withPayloads(message: InboxMessage, format: Format): InboxMessage {
  if (message.kind !== 'work') return message;
  const assign = message.assign.map((each) => ({
    ...each,
    payload: encodedFor(format, toJsonText(each.payload)),
    ...(each.durable && { durable: { ...each.durable, ...encodedPage(each.durable, format) } }),
  }));
  return { ...message, assign };
}

function encodedPage({ saved, messages, open, next }: WorkflowPage, format: Format) {
  const encoded = (value: unknown): unknown => encodedFor(format, toJsonText(value));
  return {
    saved: saved.map((each) => ({ ...each, value: encoded(each.value) })),
    messages: messages.flatMap((each) =>
      each.kind === 'sent' ? [{ ...each, data: encoded(each.data) }] : [],
    ),
    open: [...open],
    ...(next === undefined ? {} : { next }),
  };
}

/** Decodes the result or the saved values to plain data. */
function withResult(report: SentReport, format: Format): SentReport {
  if (report.kind === 'saved') {
    const { values = [] } = report.changes;
    const decoded = values.map((each) => ({ ...each, value: fromJsonText(storedFrom(each.value, format)) }));
    return { ...report, changes: { ...report.changes, values: decoded } };
  }
  if (report.kind !== 'completed') return report;
  return { ...report, result: fromJsonText(storedFrom(report.result, format)) };
}

function friendly(intervalMs: () => number): Manner {
  const term = LEADER_TERM;
  return {
    join: () => ({
      value: { ...ownTerm, format: FORMAT_LATEST, heartbeatIntervalMs: intervalMs(), ledgerAt: Date.now() },
    }),
    report: ({ reports }) => ({ value: { term, answers: reports.map(() => 'recorded') } }),
    ballot: () => ({ value: { term } }),
    fetch: () => null,
  };
}
