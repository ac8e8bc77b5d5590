/**
 * Whether somebody subscribes to a subject by its whole name, as the broker knows it. A request finds that out by itself ("no
 * responders"), unless somebody watches everything: then the broker has whom to give it to, and says nothing.
 *
 * Any client may ask which connections of its account hear a subject, if its permissions let it. Each server of a cluster
 * answers for itself, so only the word of the one that the subscriber was connected to can say that it is gone.
 */
import { isRecord } from '../../domain/model/fields.ts';
import type { SubscriberPresence, PresenceQuestion, RequestOutcome } from '../../ports.ts';
import { parseObject } from '../streams/jetstream-api.ts';
import type { RequestMux } from './request-mux.ts';

export const connectionsSubject = '$SYS.REQ.ACCOUNT.PING.CONNZ';
/** Connections in one answer: as many as a server lists if it is not asked for more. */
const connectionsMax = 1_024;
/** Open at once: a server looks at all connections of the account for each. */
const questionsMax = 32;

const encoder = new TextEncoder();

export class PresenceQuestions {
  readonly #mux: RequestMux;
  readonly #open = new Set<PresenceQuestion>();
  #isForbidden = false;

  constructor(mux: RequestMux) {
    this.#mux = mux;
  }

  /** It is not asked again: whoever may not ask is as well off as before. */
  forbid(): void {
    this.#isForbidden = true;
  }

  /** Null: it may not be asked now. Throws what the library throws when it cannot send. */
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

/** Names of the connections that hear a subject, also through a wildcard, as far as the servers tell within `timeoutMs`. */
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
  // Every server answers for itself: it ends when the time is over.
  mux.request(
    message,
    () => done([...names]),
    (outcome) => {
      hear(outcome);
      return false;
    },
  );
}

/** Whoever gives its connection no name is known by its address. */
function nameOf(connection: unknown): string {
  const name = at(connection, 'name');
  if (typeof name === 'string' && name !== '') return name;
  return `a client at ${String(at(connection, 'ip'))}:${String(at(connection, 'port'))}`;
}

/** What one server's answer says. */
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
