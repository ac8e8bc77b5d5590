/**
 * Builds and parses every subject. A message's sender is read from its subject, which the broker's permissions enforce, and never
 * from its body.
 */
import { invalidField } from '../domain/base/errors.ts';
import { type AgentId } from '../domain/base/ids.ts';
import type { Incoming } from '../ports.ts';
import type { ApiSubject } from './operations.ts';
import { isPersonName, isIdName, nameProblem } from '../lib/parse/name.ts';
import { personIn, personToken } from '../lib/person-token.ts';
import { subjectToken } from '../lib/subject-token.ts';
import type { Submitter } from '../domain/base/submitter.ts';

export type AgentOperation = 'heartbeat' | 'orders' | 'awake' | 'election' | 'join' | 'report' | 'ballot';

export type Subjects = Readonly<ReturnType<typeof subjectsOf>>;

/** Request header: the name of the original caller, which an HTTP server takes from the token, encoded by `personToken`. */
export const callerHeader = 'Conclave-Caller';

/** Request header, only on the subject `verified`: the subject for clients whose request this is. */
export const operationHeader = 'Conclave-Operation';

export interface SubjectOptions {
  /** Agents must use reply subjects under their own prefix, not under `_INBOX.`. Default false. */
  readonly arePrefixesPinned?: boolean;
}

/** The start of every reply subject. A name follows it where permissions restrict reply subjects. */
const REPLY_ROOT = '_INBOX';

/** Whether a client may use this prefix for replies: its first token must start with `_INBOX`. */
export function isReplyPrefix(prefix: string): boolean {
  return /^_INBOX[A-Za-z0-9_-]*(\.|$)/.test(prefix);
}

/** Throws `INVALID` when the fleet's name is not 1–63 of `A-Za-z0-9_-`. */
export function subjectsOf(fleet: string, { arePrefixesPinned = false }: SubjectOptions = {}) {
  if (!isIdName(fleet)) throw invalidField('fleet', nameProblem('id'));
  const root = `conclave.${fleet}`;
  const agents = `${root}.agent.`;
  const people = `${root}.person.ballot.`;
  const verified = `${people}%verified`;
  const transitions = `${root}.event.task.transitioned.`;
  const ofAgent = /^[a-z]+\.([A-Za-z0-9_-]{1,63})$/;
  const replies = (id: AgentId): string => `${REPLY_ROOT}_agent.${fleet}.${id}`;
  const pinned = new RegExp(`^${REPLY_ROOT}_(agent|client|http)\\.${fleet}\\.([^.]+)\\.`);
  return {
    fleet,
    stream: `CONCLAVE_${fleet}`,
    ledger: `_conclave.${fleet}.ledger`,
    // Cannot collide with a ledger's name, since those all start with `CONCLAVE_`.
    snapshotStream: `CONCLAVE-SNAPSHOTS_${fleet}`,
    /** Matches every part of one snapshot. */
    snapshot: (name: string) => `_conclave.${fleet}.snapshot.${name}.*`,
    valueStream: `CONCLAVE-VALUES_${fleet}`,
    /** The only subject of the value stream with this id. */
    values: (id: string) => `_conclave.${fleet}.values.${id}`,
    agent: (operation: AgentOperation, id: AgentId | '*') => `${root}.agent.${operation}.${id}`,
    /** The subject on which only this person may vote. Throws `INVALID` for an invalid name. */
    person: (name: string) => {
      if (typeof name !== 'string' || !isPersonName(name))
        throw invalidField('person', nameProblem('person'));
      return people + personToken(name);
    },
    /** Matches every person's ballot subject. */
    people: `${people}*`,
    /**
     * Where an HTTP server sends the requests of callers that it has authenticated. No name is encoded like this, so only a role that may
     * speak for every person can publish here. The permission files of all releases give that to HTTP servers alone.
     */
    verified,
    inbox: (id: AgentId) => `_conclave.${fleet}.inbox.${id}`,
    api: (subject: ApiSubject) => `${root}.api.${subject}`,
    event: (kind: string) => `${root}.event.${kind}`,
    /** Where the transitions of one task are published. It is among the events, which the permission files of all releases allow. */
    transitions: (type: string, name: string) => `${transitions}${subjectToken(type)}.${subjectToken(name)}`,
    /** The start of those subjects. */
    transitionsPrefix: transitions,
    /** Where an agent publishes the output of a task. */
    output: (task: string, agent: AgentId | '*') => `${root}.output.${task}.${agent}`,
    /** Where an agent is asked for output that a reader has missed. */
    backlog: (id: AgentId) => `${root}.backlog.${id}`,
    /** Where watchers ask for live snapshots. */
    watch: `${root}.inspect`,
    inspect: (id: AgentId) => `${root}.inspect.${id}`,
    /** Where an agent is asked for the states of its own charts. */
    charts: (id: AgentId) => `${root}.charts.${id}`,
    /** Where an agent is asked for its last heartbeat. */
    status: (id: AgentId) => `${root}.status.${id}`,
    /** Names of the fleet's micro services: one for the agents, one for the leader. */
    services: { agents: `conclave-agent-${fleet}`, api: `conclave-api-${fleet}` } as const,
    /** The sender of a message on an `agent` subject, or null for any other subject. */
    senderOf: (subject: string): AgentId | null => {
      if (!subject.startsWith(agents)) return null;
      return (ofAgent.exec(subject.slice(agents.length))?.[1] ?? null) as AgentId | null;
    },
    /** The sender of a message on a `person` subject, or null for any other subject. */
    personOf: (subject: string): string | null => {
      return subject.startsWith(people) ? personIn(subject.slice(people.length)) : null;
    },
    /** Prefix of the reply subjects of an agent; only it may subscribe there. */
    replies,
    /** The start of every agent's reply subjects. */
    agentReplies: replies('' as AgentId),
    /**
     * Whether a reply may be sent to this subject. A request can name any reply subject, and the responder may have publish
     * rights that the requester lacks. So only inbox subjects are allowed, and for an agent only its own. `from` is the
     * requesting agent, or null for a client or person. A request without a reply subject is allowed, since nothing is sent.
     */
    isReply: (subject: string | null, from: AgentId | null): boolean => {
      if (subject === null) return true;
      if (from === null) return isReplyPrefix(subject);
      if (subject.startsWith(`${replies(from)}.`)) return true;
      return !arePrefixesPinned && subject.startsWith(`${REPLY_ROOT}.`);
    },
    /**
     * The caller's name, from a reply subject that permissions enforce, or null. HTTP servers, and clients without such a reply
     * subject, may name the caller in `callerHeader` instead.
     */
    callerOf: ({ replyTo, headers }: Pick<Incoming, 'replyTo' | 'headers'>): string | null => {
      const [, role = 'http', token] = pinned.exec(replyTo ?? '') ?? [];
      const header = headers[callerHeader];
      const named = role === 'http' && header !== undefined ? personIn(header) : null;
      return named ?? (token === undefined ? null : personIn(token));
    },
  };
}

/**
 * The submitter of a client's tasks and messages, or undefined if the request has no name. An agent's id does not count: nobody has chosen
 * it as a name for requests, and every task of `agent.fleet` would pay for it.
 */
export function submitterOf(
  subjects: Subjects,
  message: Pick<Incoming, 'subject' | 'replyTo' | 'headers'>,
): Submitter | undefined {
  const isVerified = message.subject === subjects.verified;
  if (!isVerified && message.replyTo?.startsWith(subjects.agentReplies) === true) return undefined;
  const name = isVerified ? personIn(message.headers[callerHeader] ?? '') : subjects.callerOf(message);
  return name === null ? undefined : { name, isVerified };
}
