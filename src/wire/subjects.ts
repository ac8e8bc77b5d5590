/**
 * Every subject, built and checked in one place: DESIGN §4. Who sends a message is read from its subject, which
 * the broker's permissions pin, never from its body.
 */
import { invalidField } from '../domain/model/errors.ts';
import { isName, type AgentId } from '../domain/model/ids.ts';
import type { Incoming } from '../ports.ts';
import type { ApiVerb } from './verbs.ts';

export type AgentVerb = 'heartbeat' | 'orders' | 'awake' | 'election' | 'join' | 'report' | 'ballot';

export type Subjects = Readonly<ReturnType<typeof subjectsOf>>;

/** Header of a request: the name of whoever is behind it, as an HTTP server knows it by a token. */
export const callerHeader = 'Conclave-Caller';

export interface SubjectOptions {
  /** Agents may ask only with reply subjects of their own prefix, not with `_INBOX.`. Default false. */
  readonly arePrefixesPinned?: boolean;
}

/** What every reply subject starts with: alone by default, or with a name behind it where permissions pin it. */
const REPLY_ROOT = '_INBOX';

/** `_INBOX`, or `_INBOX` and more: where a client may ask to be answered. */
export function isReplyPrefix(prefix: string): boolean {
  return /^_INBOX[A-Za-z0-9_-]*(\.|$)/.test(prefix);
}

/** Throws `INVALID` when the fleet's name is not 1–63 of `A-Za-z0-9_-`. */
export function subjectsOf(fleet: string, { arePrefixesPinned = false }: SubjectOptions = {}) {
  if (!isName(fleet)) throw invalidField('fleet', 'must be 1–63 of A-Z a-z 0-9 _ -');
  const root = `conclave.${fleet}`;
  const agents = `${root}.agent.`;
  const people = `${root}.person.ballot.`;
  const ofAgent = /^[a-z]+\.([A-Za-z0-9_-]{1,63})$/;
  const replies = (id: AgentId): string => `${REPLY_ROOT}_agent.${fleet}.${id}`;
  const pinned = new RegExp(`^${REPLY_ROOT}_(agent|client|http)\\.${fleet}\\.([A-Za-z0-9_-]{1,63})\\.`);
  return {
    fleet,
    stream: `CONCLAVE_${fleet}`,
    ledger: `_conclave.${fleet}.ledger`,
    // No fleet's ledger can have this name: all of those start with `CONCLAVE_`.
    snapshotStream: `CONCLAVE-SNAPSHOTS_${fleet}`,
    /** Every part of one snapshot. */
    snapshot: (name: string) => `_conclave.${fleet}.snapshot.${name}.*`,
    agent: (verb: AgentVerb, id: AgentId | '*') => `${root}.agent.${verb}.${id}`,
    /** Where this person votes, and nobody else may. Throws `INVALID` when it is no name. */
    person: (name: string) => {
      if (!isName(name)) throw invalidField('person', 'must be 1–63 of A-Z a-z 0-9 _ -');
      return people + name;
    },
    /** Where all people vote. */
    people: `${people}*`,
    inbox: (id: AgentId) => `_conclave.${fleet}.inbox.${id}`,
    api: (verb: ApiVerb) => `${root}.api.${verb}`,
    event: (kind: string) => `${root}.event.${kind}`,
    /** Where watchers ask for live snapshots. */
    watch: `${root}.inspect`,
    inspect: (id: AgentId) => `${root}.inspect.${id}`,
    /** Where an agent is asked how its own charts stand. */
    charts: (id: AgentId) => `${root}.charts.${id}`,
    /** Where an agent is asked for its last heartbeat. */
    status: (id: AgentId) => `${root}.status.${id}`,
    /** Names of the micro services that the fleet consists of: its agents, and whoever leads. */
    services: { agents: `conclave-agent-${fleet}`, api: `conclave-api-${fleet}` } as const,
    /** The agent that a message on an `agent` subject comes from; null when the subject is not of that form. */
    senderOf: (subject: string): AgentId | null => {
      if (!subject.startsWith(agents)) return null;
      return (ofAgent.exec(subject.slice(agents.length))?.[1] ?? null) as AgentId | null;
    },
    /** The person whom a message on a `person` subject comes from; null when the subject is not of that form. */
    personOf: (subject: string): string | null => {
      const name = subject.slice(people.length);
      return subject.startsWith(people) && isName(name) ? name : null;
    },
    /** Prefix of the reply subjects of an agent; only it may subscribe there. */
    replies,
    /**
     * Whether an answer may go there. A request can name any subject for it and whoever answers may write where the
     * asker may not, so answers go to reply subjects alone; those of an agent to its own.
     * `from`: the agent that asks, null for a client or a person. No reply subject: nothing is sent, so nothing is wrong.
     */
    isReply: (subject: string | null, from: AgentId | null): boolean => {
      if (subject === null) return true;
      if (from === null) return isReplyPrefix(subject);
      if (subject.startsWith(`${replies(from)}.`)) return true;
      return !arePrefixesPinned && subject.startsWith(`${REPLY_ROOT}.`);
    },
    /**
     * Who asks, as the reply subject says, which permissions pin; null: it does not. HTTP servers, and clients that no
     * permissions pin, may say in `callerHeader` for whom they ask.
     */
    callerOf: ({ replyTo, headers }: Pick<Incoming, 'replyTo' | 'headers'>): string | null => {
      const [, role = 'http', name = null] = pinned.exec(replyTo ?? '') ?? [];
      const said = headers[callerHeader];
      return role === 'http' && said !== undefined && isName(said) ? said : name;
    },
  };
}
