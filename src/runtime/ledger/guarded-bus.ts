/** Passes all of an agent's traffic through its `LedgerGuard`. */
import type { Bus, Incoming, Outgoing, BusRequest, RequestOutcome, Subscription } from '../../ports.ts';
import type { AgentId } from '../../domain/base/ids.ts';
import type { Subjects } from '../../wire/subjects.ts';
import { BusDecorator } from '../messaging/bus-decorator.ts';
import type { LedgerGuard, Sender } from './ledger-guard.ts';

export class GuardedBus extends BusDecorator {
  readonly #guard: LedgerGuard;
  /** The expected sender, by subscribed or requested subject. */
  readonly #senders: ReadonlyMap<string, Sender>;

  constructor(inner: Bus, guard: LedgerGuard, agent: { readonly subjects: Subjects; readonly id: AgentId }) {
    super(inner);
    const { subjects, id } = agent;
    this.#guard = guard;
    this.#senders = new Map([
      [subjects.agent('orders', '*'), 'leader'],
      [subjects.agent('join', id), 'leader'],
      // Two ledgers that were created together have no leader yet.
      [subjects.agent('election', '*'), 'candidate'],
      [subjects.agent('heartbeat', '*'), 'agent'],
    ]);
  }

  override publish({ subject, data, headers }: Outgoing): boolean {
    return super.publish({ subject, data, headers: this.#guard.stamp(headers) });
  }

  override request(message: BusRequest, done: (outcome: RequestOutcome) => void): () => void {
    const sender = this.#senders.get(message.subject) ?? 'anybody';
    const onLateReply: BusRequest['onLateReply'] = (reply) => {
      if (this.#guard.admit(reply.headers, sender)) message.onLateReply?.(reply);
    };
    return super.request(
      Object.assign({}, message, { headers: this.#guard.stamp(message.headers), onLateReply }),
      (outcome) => {
        const isForeign = outcome.kind === 'reply' && !this.#guard.admit(outcome.headers, sender);
        done(isForeign ? { kind: 'timeout' } : outcome);
      },
    );
  }

  override subscribe(subject: string, handle: (message: Incoming) => void): Subscription {
    const sender = this.#senders.get(subject) ?? 'anybody';
    return super.subscribe(subject, (message) => {
      if (!this.#guard.admit(message.headers, sender)) return;
      handle({
        subject: message.subject,
        data: message.data,
        headers: message.headers,
        replyTo: message.replyTo,
        respond: (data, headers) => message.respond(data, this.#guard.stamp(headers)),
      });
    });
  }
}
