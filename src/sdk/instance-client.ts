/** The command's client for instances of statecharts, whose code it does not have. */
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
import { fleetOptionsOf, type ConnectOptions } from './options/options.ts';
import { followSnapshots, readHistory, untilTaken } from './requests/instances.ts';
import type { NamedSendOptions } from './tasks/named.ts';
import type { InstanceHistoryQuery, InstanceHistory } from '../wire/messages/instance-history.ts';
import type { Sendable } from '../wire/operations.ts';

export interface InstanceClient {
  /** Like `request` of an instance. Only a name can have `orStart`. */
  request(to: InstanceAddress, message: unknown, options: NamedSendOptions): Promise<InstanceView>;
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
  const ports = await openNatsPorts({ ...address, mayCreate: false });
  const session = new FleetSession(ports, fleet, { ...fleetOptionsOf(options), log });
  const { caller, sends } = session;
  return {
    request: async (to, message, sending) => {
      const receipt = await ('id' in to
        ? sends.followed({ ...to, message, idempotencyKey: sending.idempotencyKey })
        : sendByName(session, null, { ...to, message }, sending, (outbound) => sends.followed(outbound)));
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
