/**
 * Asks the broker whether a subject has an exact (non-wildcard) subscriber. A request normally reveals this through "no
 * responders", but any wildcard subscriber suppresses that reply.
 *
 * Any client with the permission may list its account's connections that subscribe to a subject. Each server of a cluster
 * reports only its own connections, so only the server that the subscriber was connected to can confirm that it is gone.
 */
import { isRecord } from '../../domain/base/fields.ts';
import type { SubscriberPresence, PresenceQuestion, RequestOutcome } from '../../ports.ts';
import { parseObject } from '../streams/jetstream-api.ts';
import type { RequestMux } from './request-mux.ts';

export const connectionsSubject = '$SYS.REQ.ACCOUNT.PING.CONNZ';
/** Connections per reply: the server's default page size. */
const connectionsMax = 1_024;
/** Limit on concurrent queries, because each makes a server scan all connections of the account. */
const questionsMax = 32;

const encoder = new TextEncoder();

export class PresenceQuestions {
  readonly #mux: RequestMux;
  readonly #open = new Set<PresenceQuestion>();
  #isForbidden = false;

  constructor(mux: RequestMux) {
    this.#mux = mux;
  }

  /** Stops all further queries after a permission violation. Presence is then `unknown`. */
  forbid(): void {
    this.#isForbidden = true;
  }

  /** Returns null if queries are forbidden or too many are pending. Throws the library's error if it cannot send. */
  ask(question: PresenceQuestion, done: (presence: SubscriberPresence) => void): (() => void) | null {
    if (this.#isForbidden || this.#open.size >= questionsMax) return null;
    const { subject, timeoutMs } = question;
    const judge = (outcome: RequestOutcome): SubscriberPresence =>
      outcome.kind === 'reply' ? presenceIn(parseObject(outcome.data), question) : 'unknown';
    const filter = { filter_subject: subject, subscriptions: true, limit: connectionsMax };
    const data = encoder.encode(JSON.stringify(filter));
    const asked = { ...question };
    const forget = this.#mux.request(
      { subject: connectionsSubject, data, timeoutMs },
      (outcome) => {
        this.#open.delete(asked);
        done(judge(outcome));
      },
      (outcome) => judge(outcome) !== 'unknown',
    );
    this.#open.add(asked);
    return () => {
      this.#open.delete(asked);
      forget();
    };
  }
}

/** Names of the connections subscribed to a subject, wildcards included, as reported within `timeoutMs`. */
export function listenersOf(
  mux: RequestMux,
  { subject, timeoutMs }: Omit<PresenceQuestion, 'serverId'>,
  done: (names: readonly string[]) => void,
): void {
  const names = new Set<string>();
  const hear = (outcome: RequestOutcome): void => {
    const connections =
      outcome.kind === 'reply' ? at(at(parseObject(outcome.data), 'data'), 'connections') : null;
    if (!Array.isArray(connections)) return;
    for (const each of connections) names.add(nameOf(each));
  };
  const message = {
    subject: connectionsSubject,
    data: encoder.encode(JSON.stringify({ filter_subject: subject })),
    timeoutMs,
  };
  // Every server replies separately, so collect replies until the timeout.
  mux.request(
    message,
    () => done([...names]),
    (outcome) => {
      hear(outcome);
      return false;
    },
  );
}

/** An unnamed connection is identified by its address. */
function nameOf(connection: unknown): string {
  const name = at(connection, 'name');
  if (typeof name === 'string' && name !== '') return name;
  return `a client at ${String(at(connection, 'ip'))}:${String(at(connection, 'port'))}`;
}

/** Interprets one server's reply. */
function presenceIn(
  answer: unknown,
  { subject, serverId }: { readonly subject: string; readonly serverId: string },
): SubscriberPresence {
  const data = at(answer, 'data');
  const connections = at(data, 'connections');
  if (!Array.isArray(connections)) return 'unknown';
  const isByName = connections.some((each) => {
    const heard = at(each, 'subscriptions_list');
    return Array.isArray(heard) && heard.includes(subject);
  });
  if (isByName) return 'there';
  const isComplete = connections.length < connectionsMax;
  return isComplete && at(data, 'server_id') === serverId ? 'gone' : 'unknown';
}

function at(value: unknown, field: string): unknown {
  return isRecord(value) ? value[field] : undefined;
}
