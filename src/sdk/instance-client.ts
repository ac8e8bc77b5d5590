/** The command's client for actors, workflows and instances of machines, whose code it does not have. */
import { errorText } from '../domain/base/error-text.ts';
import { ConclaveError, problem } from '../domain/base/errors.ts';
import { present } from '../lib/assert.ts';
import { openNatsPorts } from '../nats/ports.ts';
import { realRandom } from '../nats/random.ts';
import type { Subscription } from '../ports.ts';
import type { Log } from '../runtime/messaging/log.ts';
import type { InstanceAddress } from '../runtime/reads/instances/instance-logs.ts';
import { instanceView, MACHINE, type InstanceRecord, type InstanceView } from '../wire/messages/instances.ts';
import { addressOf } from './connect.ts';
import { sendByName } from './fleet/named.ts';
import { FleetSession } from './fleet/session.ts';
import { DEFAULT_FLEET } from './options/defaults.ts';
import { fleetOptionsOf, type ConnectOptions } from './fleet/options.ts';
import { followSnapshots, readHistory, untilTaken } from './requests/instances.ts';
import type { NamedSendOptions } from './tasks/named.ts';
import type { InstanceHistoryQuery, InstanceHistory } from '../wire/messages/instance-history.ts';
import type { Sendable } from '../wire/operations.ts';
import { actorStateFrom } from '../wire/messages/calls.ts';
import type { AnswerView } from '../wire/messages/waits.ts';
import type { Outbound } from './requests/sends.ts';
import { withinExplainedLimit } from './fleet/explained-timeout.ts';

export interface InstanceClient {
  /** Like `request` of an instance. Only a name can have `orStart`. */
  request(to: InstanceAddress, message: unknown, options: NamedSendOptions): Promise<InstanceView>;
  /** Sends a request to any task, which needs only the right to send. Throws `TIMEOUT` if it has been stored for `timeoutMs` without an answer. */
  answer(
    to: InstanceAddress,
    message: unknown,
    options: NamedSendOptions,
    timeoutMs: number,
  ): Promise<AnswerView>;
  /** The stored state of an actor, or null. */
  state(address: InstanceAddress): Promise<unknown>;
  /** Throws `NOT_FOUND`, or `CONFLICT` if the task has saved something other than the state of a statechart. */
  check(address: InstanceAddress): Promise<void>;
  /** Like `subscribe`. `onEnd` gets `CONFLICT` if the task has ended without the state of a statechart. */
  follow(
    address: InstanceAddress,
    onView: (view: InstanceView) => void,
    onEnd: (error?: Error) => void,
  ): Subscription;
  history(query: Sendable<InstanceHistoryQuery>): Promise<InstanceHistory>;
  close(): Promise<void>;
}

/** Throws `NO_NATS` or `FORBIDDEN`. */
export async function openInstanceClient(
  options: ConnectOptions & { readonly log: Log },
): Promise<InstanceClient> {
  const { log, fleet = DEFAULT_FLEET } = options;
  const address = addressOf(options, { role: 'client', id: realRandom.id(), log });
  const ports = await openNatsPorts({ ...address, mayCreate: false, readsNoStream: true });
  const session = new FleetSession(ports, fleet, { ...fleetOptionsOf(options), log });
  const { caller, sends } = session;
  const store = <Sent>(
    to: InstanceAddress,
    message: unknown,
    sending: NamedSendOptions,
    send: (outbound: Outbound) => Promise<Sent>,
  ): Promise<Sent> =>
    'id' in to
      ? send({ ...to, message, idempotencyKey: sending.idempotencyKey })
      : sendByName(session, null, { ...to, message }, sending, send);
  return {
    answer: async (to, message, sending, timeoutMs) => {
      const stored = await store(to, message, sending, (outbound) => sends.request(outbound));
      const text = (timeout: string): string =>
        `no reply within ${timeout}; the request is not withdrawn, and may be taken later: see \`conclave explain ${stored.id}\``;
      return withinExplainedLimit(session, { timeoutMs }, text, (signal, awaits) => {
        awaits(stored.id);
        return session.answers.until(stored, signal);
      });
    },
    state: (of) => actorStateFrom((query) => caller.call('workflow', query), of),
    request: async (to, message, sending) => {
      const receipt = await store(to, message, sending, (outbound) => sends.followed(outbound));
      return present(
        instanceView(await untilTaken(session.instances, receipt)),
        'state of task ',
        receipt.id,
      );
    },
    check: async (of) => {
      const { id, saved, totals } = await caller.call('workflow', { ...of, value: MACHINE, preview: 0 });
      if (saved.length === 0 && totals.saved > 0)
        throw new ConclaveError('CONFLICT', `task ${id} is no instance of a statechart`);
    },
    follow: (of, onView, onEnd) => {
      const onSnapshot = (record: InstanceRecord): void => {
        const view = instanceView(record);
        if (view !== null) {
          onView(view);
          return;
        }
        following.close();
        const why = record.error === undefined ? '' : `: ${errorText(record.error)}`;
        onEnd(
          new ConclaveError(
            'CONFLICT',
            `task ${record.id} is ${record.status}, and has no state of a statechart${why}`,
          ),
        );
      };
      const following = followSnapshots(session.instances, of, { onSnapshot, onEnd });
      return following;
    },
    history: (query) => readHistory(caller, query),
    close: () => {
      session.close(problem('CLOSED', 'the connection to the fleet was closed'));
      return ports.close();
    },
  };
}
