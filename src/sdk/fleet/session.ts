/** The connection state that the features of one `Fleet` share. */
import { errorOf, problem, type Problem } from '../../domain/base/errors.ts';
import type { Clock, Ports, Random, Subscription } from '../../ports.ts';
import { silentLog, type Log } from '../../runtime/messaging/log.ts';
import { Rejections } from '../../runtime/messaging/rejections.ts';
import type { Dependencies } from '../../runtime/messaging/dependencies.ts';
import type { EventKind } from '../../wire/views/event-kinds.ts';
import { subjectsOf } from '../../wire/subjects.ts';
import { pollOutcomes, type OutcomePoller } from '../requests/outcome-poller.ts';
import { Caller, type CallerOptions } from '../requests/caller.ts';
import { subscribeToEvents, type EventPlace, type Item } from '../requests/event-subscription.ts';
import type { RequestDefaults } from '../requests/request-defaults.ts';
import { Submits } from '../requests/submits.ts';
import { Carrier, type CarrierOptions } from '../requests/carrier.ts';
import { plainAwait, type Awaiter } from '../requests/awaiter.ts';
import type { InstanceConnection } from '../requests/instances.ts';
import { Waits } from '../requests/waits.ts';
import { Sends } from '../requests/sends.ts';
import { Answers } from '../requests/answers.ts';

export interface FleetOptions extends CarrierOptions {
  /** How long a call keeps retrying. Default 15 s, extended by up to 45 s while an electable agent is present. */
  readonly timeoutMs?: number;
  /** Defaults for fields that a request omits. The leader fills in the rest. */
  readonly defaults?: RequestDefaults;
  readonly wait?: Awaiter;
  /** Returns a locally known reason why the ledger is unusable, or null. */
  readonly fault?: () => string | null;
  readonly untilOpen?: CallerOptions['untilOpen'];
  readonly log?: Log;
  readonly onClose?: () => Promise<void>;
  /** Returns the owner's reason for closing the client, or null for an ordinary `close()`. */
  readonly whyClosed?: () => Problem | null;
}

const DEFAULT_TIMEOUT_MS = 15_000;
const ELECTION_PATIENCE_MS = 45_000;

export class FleetSession {
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
  readonly wait: Awaiter;
  readonly timeoutMs: number;
  readonly defaults: RequestDefaults;
  readonly carrier: Carrier;
  readonly caller: Caller;
  readonly submits: Submits;
  readonly sends: Sends;
  readonly outcomes: Waits<'outcomeWaits'>;
  readonly instances: InstanceConnection;
  readonly answers: Answers;
  readonly awaiting: OutcomePoller;
  readonly dependencies: Dependencies;
  readonly #closeListeners: ((why: Problem) => void)[] = [];
  /** The reason for closing, or null while open. */
  #end: Problem | null = null;

  constructor(ports: Pick<Ports, 'bus' | 'clock' | 'random'>, fleet: string, options: FleetOptions) {
    const { bus, clock, random } = ports;
    this.clock = clock;
    this.random = random;
    this.log = options.log ?? silentLog;
    this.wait = options.wait ?? plainAwait;
    this.timeoutMs = options.timeoutMs ?? DEFAULT_TIMEOUT_MS;
    this.defaults = options.defaults ?? {};
    this.carrier = new Carrier(options, this.log);
    const subjects = subjectsOf(fleet);
    const rejections = new Rejections(clock, this.log);
    this.dependencies = { clock, bus, subjects, rejections };
    this.caller = new Caller({
      ports,
      subjects,
      rejections,
      timeoutMs: this.timeoutMs,
      requestWindowMs: this.defaults.requestWindowMs,
      electionPatienceMs: options.timeoutMs === undefined ? ELECTION_PATIENCE_MS : 0,
      wait: this.wait,
      untilOpen: options.untilOpen,
      ...(options.fault === undefined ? {} : { fault: options.fault }),
    });
    // `closed` is permanent: the connection's owner closed it.
    bus.onStatus((status) => {
      if (status === 'closed') this.close(problem('CLOSED', 'the connection to NATS was closed'));
    });
    this.submits = new Submits({ clock, random, caller: this.caller });
    this.outcomes = new Waits('outcomeWaits', this.caller, ports);
    this.instances = { clock, caller: this.caller, waits: new Waits('instanceWaits', this.caller, ports) };
    this.answers = new Answers(new Waits('answerWaits', this.caller, ports), this.caller);
    this.sends = new Sends({ ...this.instances, random, answers: this.answers, carrier: this.carrier });
    this.awaiting = pollOutcomes({
      clock,
      wait: this.wait,
      caller: this.caller,
      onItems: (kind, listen) => this.onItems(kind, listen),
    });
  }

  /** Throws the reason for closing, if the session is closed. */
  checkOpen(): void {
    if (this.#end !== null) throw errorOf(this.#end);
  }

  onItems(kind: string, listen: (item: Item, kind: EventKind, where: EventPlace) => void): Subscription {
    return subscribeToEvents(this.dependencies, kind, ({ kind: published, sequence, term, at, items }) => {
      for (const item of items) listen(item, published as EventKind, { sequence, term, at });
    });
  }

  onClose(listener: (why: Problem) => void): void {
    this.#closeListeners.push(listener);
  }

  /** Rejects all pending and future calls with this problem. Only the first call has an effect. */
  close(why: Problem): void {
    if (this.#end !== null) return;
    this.sends.sendLast();
    this.#end = why;
    this.outcomes.close(why);
    this.instances.waits.close(why);
    this.answers.waits.close(why);
    this.caller.close(why);
    this.submits.close(why);
    this.sends.close(why);
    this.awaiting.close(why);
    for (const listener of this.#closeListeners) listener(why);
  }
}
