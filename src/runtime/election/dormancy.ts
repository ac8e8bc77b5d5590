/**
 * The sleep of an electable agent that does not stand by: it follows no ledger, hears no heartbeats, probes nobody and holds no
 * connection to append on, so it costs the fleet no more than an agent that cannot lead. Every electable agent begins so. It
 * wakes when a leader names it, or when nobody seems to lead: the broker says so, no orders come, or somebody asks for an
 * election in vain. To wake for nothing does no harm, unless everybody does it: whoever wakes says so, and who knows of
 * enough better ones that have woken sleeps on. Whoever is awake and cannot lead for the ledger's sake says it again and
 * again, or all would be awake in the end.
 */
import type { Candidate } from '../../domain/model/events.ts';
import type { AgentId } from '../../domain/model/ids.ts';
import { staggeredMs } from '../../lib/stagger.ts';
import type { Random, Subscription } from '../../ports.ts';
import { contentTypes, encode } from '../../wire/codec.ts';
import { doorFor } from '../../wire/door.ts';
import { AwakeSchema, type AwakeMessage } from '../../wire/messages.ts';
import { hear } from '../messaging/hearing.ts';
import type { OrderWatch } from '../heartbeats/order-watch.ts';
import type { AgentSurroundings } from '../messaging/surroundings.ts';
import { Timeout } from '../messaging/timeout.ts';

export interface DormancyOptions extends AgentSurroundings {
  readonly random: Random;
  readonly score: () => number;
  readonly orders: Pick<OrderWatch, 'patienceMs' | 'isLate'>;
  /** Whether the other one would win against this one. */
  readonly yieldsTo: (other: Candidate) => boolean;
  readonly onDoubt: () => void;
  /** Nobody leads, and nobody could: the ledger takes nothing. */
  readonly isInVain: () => boolean;
}

const door = doorFor(AwakeSchema);
const headers = { 'Content-Type': contentTypes.json };
/** When the broker says that nobody leads, everybody who sleeps wakes within this time, until enough have. */
const SOON_MS = 100;
/**
 * A process that is late by itself hears late, too, who has woken, and those make it later still: then the crowd takes so many
 * times as long, up to a limit. That delays follow how long it takes to hear one another is from Floyd and others, "A Reliable
 * Multicast Framework", SIGCOMM 1995.
 */
const SPREAD_PER_LATENESS = 40;
const LONGEST_SPREAD_MS = 3_000;
/** Late by more than this share of the time, it draws anew. */
const LATE_SHARE = 1 / 20;
/** So many can find out whether a leader is needed, and be it. */
const ENOUGH = 2;
/** How often whoever is awake in vain says so in the time after which those who sleep would wake. */
const REMINDERS = 3;

export class Dormancy {
  readonly #options: DormancyOptions;
  /** Better ones that have woken since a leader was heard last. */
  readonly #awake = new Set<AgentId>();
  readonly #alarm: Timeout;
  /** The alarm is set for soon. */
  #isHurried = false;
  #ears: Subscription[] = [];

  constructor(options: DormancyOptions) {
    this.#options = options;
    this.#alarm = new Timeout(options.clock);
  }

  get isAsleep(): boolean {
    return this.#ears.length > 0;
  }

  begin(): void {
    if (this.isAsleep) return;
    const { bus, subjects } = this.#options;
    this.#ears = [
      hear(this.#options, 'awake', door, ({ score }, id) => {
        this.#otherWoke({ id, score });
      }),
      // Standbys alone hear who asks for an election; if there are none any more, those who sleep do.
      bus.subscribe(subjects.api('trigger'), () => {
        this.nobodyLeads();
      }),
      // Nobody was heard while it was cut off, which says nothing about them.
      bus.onStatus((status) => {
        if (status === 'online') this.ordered();
      }),
    ];
    this.ordered();
  }

  /** A leader was heard; or nothing could be heard until now. */
  ordered(): void {
    this.#awake.clear();
    this.#sleepOn();
  }

  /** Somebody asked for the leader, and nobody answers for the fleet. */
  nobodyLeads(): void {
    const { orders } = this.#options;
    if (this.isAsleep && !this.#isHurried && orders.isLate && this.#awake.size < ENOUGH) this.#wakeSoon();
  }

  /** It stands by. */
  wake(): void {
    this.end();
    this.#remindLater();
  }

  end(): void {
    for (const ear of this.#ears) ear.close();
    this.#ears = [];
    this.#awake.clear();
    this.#alarm.clear();
  }

  #otherWoke(other: Candidate): void {
    if (!this.#options.yieldsTo(other)) {
      // As in any election: a better one stands too.
      this.nobodyLeads();
      return;
    }
    this.#awake.add(other.id);
    if (this.#awake.size >= ENOUGH) this.#sleepOn();
  }

  #sleepOn(): void {
    const { random, orders } = this.#options;
    this.#isHurried = false;
    const spread = staggeredMs({ longestMs: orders.patienceMs, chance: random.next() });
    this.#alarm.set(orders.patienceMs + spread, () => {
      this.#wakeSoon();
    });
  }

  #wakeSoon(withinMs = SOON_MS): void {
    this.#isHurried = true;
    const { clock, random } = this.#options;
    const ms = staggeredMs({ longestMs: withinMs, chance: random.next() });
    const dueAt = clock.now() + ms;
    this.#alarm.set(ms, () => {
      const lateMs = clock.now() - dueAt;
      const isLate = withinMs < LONGEST_SPREAD_MS && lateMs > withinMs * LATE_SHARE;
      if (isLate) this.#wakeSoon(Math.min(lateMs * SPREAD_PER_LATENESS, LONGEST_SPREAD_MS));
      else this.#doubt();
    });
  }

  #doubt(): void {
    const { bus, onDoubt } = this.#options;
    // Who is cut off learns nothing from silence.
    if (!bus.isOnline) return;
    this.#sayAwake();
    onDoubt();
  }

  #remindLater(): void {
    const { bus, orders, isInVain } = this.#options;
    this.#alarm.set(orders.patienceMs / REMINDERS, () => {
      if (bus.isOnline && isInVain()) this.#sayAwake();
      this.#remindLater();
    });
  }

  #sayAwake(): void {
    const { bus, subjects, id, incarnation, score } = this.#options;
    const message: AwakeMessage = { incarnation, score: score() };
    bus.publish({ subject: subjects.agent('awake', id), data: encode(message, 'json'), headers });
  }
}
