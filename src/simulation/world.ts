/**
 * A deterministic simulated world: hosts, a broker, ledgers and one virtual clock. `step`, `runFor` and `runUntil` are
 * synchronous and run only callbacks. Code that uses promises needs `settle` or `advance`, which also run microtasks between
 * steps.
 *
 * The same seed and calls give the same trace. No real time, randomness or network is used.
 */
import { MessageChannel } from 'node:worker_threads';
import { given } from '../domain/base/fields.ts';
import { Heap } from '../lib/heap.ts';
import { SimulatedBroker } from './broker/broker.ts';
import { Faults, type FaultRates } from './engine/faults.ts';
import { SimulatedHost } from './host.ts';
import { defaultConstants, SimulationFailed, type Constants, type Laws } from './engine/laws.ts';
import { SimulatedLedger } from './broker/ledger.ts';
import { SeededRandom } from './engine/random.ts';
import { Scheduler } from './engine/scheduler.ts';
import { Trace, type TraceSink } from './engine/trace.ts';

/** Captured at load, because fake timers such as Jest's may replace it. */
const nextTick = process.nextTick.bind(process);

/** No time is skipped for this long after a fault, so that a client whose push was lost has asked again. */
const RECOVERY_MS = 10_000;
const READ_MS = 100;
/** A wait without a limit is deadlocked if nothing is due, and only heartbeats have been sent for this long. */
const DEADLOCK_MS = 600_000;
/** The offers of a diverged task never end, so a wait is also deadlocked if nothing else has happened for this long. */
const ONLY_OFFERS_MS = 86_400_000;
/** The event loop turns after this many steps, so that the test runner's own timeout can end a wait. */
const STEPS_PER_TURN = 2_000;

/** Tells a world when it may skip idle time. See `idle.ts`. */
export interface IdlePolicy {
  /** How long nothing must have happened before a skip, in the present state. */
  quietMs(): number;
  /** The lowest value of `quietMs`. */
  readonly quietMsMin: number;
  hasDivergedTasks(): boolean;
  /** What is left waiting, for the error of a deadlock. */
  describe(): string;
}

type GivenConstants = { readonly [Name in keyof Constants]?: Constants[Name] | undefined };

export interface WorldOptions extends GivenConstants {
  readonly seed: number | string;
  /** Default: no faults. */
  readonly faults?: Partial<FaultRates> | undefined;
  readonly trace?: TraceSink | undefined;
  /** Called when a callback of a simulated process throws. By default `step` rethrows the error. */
  readonly onError?: ((error: SimulationFailed) => void) | undefined;
}

interface Wait {
  readonly untilMs: number;
  readonly withinMs: number;
  isSettled: boolean;
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
}

export class SimulatedWorld {
  readonly seed: string;
  readonly broker: SimulatedBroker;
  readonly trace: Trace;
  readonly #laws: Laws;
  readonly #hosts = new Map<string, SimulatedHost>();
  readonly #ledgers = new Map<string, SimulatedLedger>();
  /** Number of pending promises registered with `track`. */
  #tracked = 0;
  #steps = 0;
  #stepsAtTurn = 0;
  /** Calls of `settle`. A settled one is removed when it reaches the top. */
  readonly #waits = new Heap<Wait>((a, b) => a.untilMs < b.untilMs);
  /** Those that have settled since the last step. */
  readonly #settled: Wait[] = [];
  #isDriving = false;
  /** @internal Without one, no time is skipped. */
  idlePolicy: IdlePolicy | null = null;
  /** Scheduler times of the latest activity, of the latest that may end a wait, and of the next look at the policy. */
  #activeAt = 0;
  #progressAt = 0;
  #lookAt = 0;
  #readAt = 0;
  /** `now` when something other than the offer of a diverged task last happened, or was still to come. */
  #changedAt = 0;

  constructor(options: WorldOptions) {
    const { seed, faults = {}, trace = null, onError = fail, ...constants } = options;
    this.seed = String(seed);
    const scheduler = new Scheduler();
    const random = new SeededRandom(seed);
    this.trace = new Trace(scheduler);
    this.trace.sink = trace;
    this.#laws = {
      seed: this.seed,
      scheduler,
      random,
      faults: new Faults(random.fork('faults')),
      trace: this.trace,
      constants: { ...defaultConstants, ...given(constants) },
      onError,
    };
    this.#laws.faults.set(faults);
    this.broker = new SimulatedBroker(this.#laws);
  }

  /** Virtual milliseconds since the start. */
  get now(): number {
    return this.#laws.scheduler.elapsed;
  }

  /** @internal The broker's wall clock, in Unix milliseconds. */
  get wallNow(): number {
    return this.#laws.constants.wallStartMs + this.now;
  }

  /** Events run so far. */
  get steps(): number {
    return this.#steps;
  }

  get hosts(): readonly SimulatedHost[] {
    return [...this.#hosts.values()];
  }

  get faults(): FaultRates {
    return this.#laws.faults.rates;
  }

  /** A random generator for the test, independent of the world's own. */
  random(label: string): SeededRandom {
    return this.#laws.random.fork(`test/${label}`);
  }

  /** The host with this name. It is created, with a running process, on first use. */
  host(id: string): SimulatedHost {
    const known = this.#hosts.get(id);
    if (known !== undefined) return known;
    const ledger = (fleet: string): SimulatedLedger => this.ledger(fleet);
    const host = new SimulatedHost({ id, laws: this.#laws, broker: this.broker, ledger });
    this.#hosts.set(id, host);
    return host;
  }

  /** A fleet's ledger, whether or not it has been opened yet. */
  ledger(fleet: string): SimulatedLedger {
    const known = this.#ledgers.get(fleet);
    if (known !== undefined) return known;
    const ledger = new SimulatedLedger({ fleet, laws: this.#laws });
    this.#ledgers.set(fleet, ledger);
    return ledger;
  }

  /** Sets the given fault rates, and all others to 0. */
  setFaults(rates: Partial<FaultRates>): void {
    this.#laws.scheduler.disturb();
    this.#laws.faults.set(rates);
  }

  /**
   * Ends all faults: zeroes rates, heals cuts, resumes processes, frees disks, repairs reads and releases held appends. Crashed hosts stay
   * down.
   */
  heal(): void {
    this.setFaults({});
    for (const host of this.#hosts.values()) {
      host.heal();
      host.resume();
    }
    for (const ledger of this.#ledgers.values()) {
      ledger.freeDisk();
      ledger.recoverReads();
      ledger.leaveDamagedReplica();
      ledger.releaseHeld();
    }
  }

  /** Runs `run` after `delayMs`, outside any process, so that no pause or crash affects it. */
  after(delayMs: number, run: () => void): void {
    this.#laws.scheduler.appoint(delayMs, () => {
      this.noteChange();
      run();
    });
  }

  /** @internal Notes activity other than heartbeats. Only `work` may end a wait. A `disturbance` leaves requests to time out. */
  stir(kind: 'work' | 'membership' | 'disturbance' = 'work'): void {
    if (kind === 'disturbance') this.#laws.scheduler.disturb();
    this.#activeAt = this.#laws.scheduler.now;
    this.#lookAt = 0;
    if (kind === 'work') this.#progressAt = this.#activeAt;
  }

  /** @internal Notes an empty entry, which a client's poll may cause every second. It delays a skip only until every replica has it. */
  noteRead(): void {
    this.#readAt = this.#laws.scheduler.now;
  }

  /** @internal Notes an act of the test, or an event of a task that has not diverged. */
  noteChange(): void {
    this.#changedAt = this.now;
  }

  /** Runs the next event. False when there is none. */
  step(): boolean {
    return this.#step(Infinity);
  }

  /** Lets `ms` pass. */
  runFor(ms: number): void {
    const untilMs = this.now + ms;
    while (this.#step(untilMs));
    this.#laws.scheduler.skipTo(untilMs);
  }

  /** Steps until `holds` is true, checking before the first step and after each. Throws `SimulationFailed` after `withinMs`. */
  runUntil(holds: () => boolean, within: { readonly withinMs: number }): void {
    const untilMs = this.now + within.withinMs;
    while (!holds()) {
      if (this.#step(untilMs)) continue;
      this.#laws.scheduler.skipTo(untilMs);
      throw this.#notReached(within.withinMs);
    }
  }

  /** Lets virtual time pass until the promise settles, with its value or its error. Concurrent calls share the same steps. */
  async settle<T>(
    promise: Promise<T>,
    { withinMs }: { readonly withinMs: number } = { withinMs: 60_000 },
  ): Promise<T> {
    this.stir();
    this.noteChange();
    await new Promise<void>((resolve, reject) => {
      const wait = { untilMs: this.now + withinMs, withinMs, isSettled: false, resolve, reject };
      const settled = (): void => {
        this.stir();
        wait.isSettled = true;
        this.#settled.push(wait);
      };
      promise.then(settled, settled);
      this.#waits.push(wait);
      if (!this.#isDriving) void this.#drive();
    });
    return promise;
  }

  /** While this promise is pending, `advance` runs microtasks after every step. */
  track(promise: Promise<unknown>): void {
    this.#tracked += 1;
    const ended = (): void => {
      this.#tracked -= 1;
    };
    promise.then(ended, ended);
  }

  /** `runFor` for code with promises. As fast as `runFor` while nothing is tracked. */
  async advance(ms: number): Promise<void> {
    const untilMs = this.now + ms;
    this.stir();
    // Keeps a concurrent `settle` from skipping past the end.
    const end = this.idlePolicy === null ? null : new Promise<void>((resolve) => this.after(ms, resolve));
    await letPromisesRun();
    for (;;) {
      // Two loops would take two steps with no microtasks in between, and a workflow would look idle while it still has code to run.
      if (end !== null && this.#isDriving && this.#laws.hasWorkflowSteps === true)
        return this.settle(end, { withinMs: Infinity });
      this.#skipIfIdle(untilMs);
      if (!this.#step(untilMs)) {
        // A promise continuation may have scheduled more events.
        await letPromisesRun();
        if (!this.#step(untilMs)) break;
      }
      if (this.#isTurnDue()) await letEventLoopTurn();
      if (this.#tracked > 0 || this.#laws.hasWorkflowSteps === true) await letPromisesRun();
    }
    this.#laws.scheduler.skipTo(untilMs);
  }

  /** Steps while any `settle` waits. One loop serves them all, so that microtasks run between any two steps. */
  async #drive(): Promise<void> {
    this.#isDriving = true;
    for (;;) {
      await letPromisesRun();
      const settled = this.#settled.splice(0);
      for (const { resolve } of settled) resolve();
      while (this.#waits.peek()?.isSettled === true) this.#waits.pop();
      const first = this.#waits.peek();
      if (first === undefined) break;
      // Their callers continue before time does.
      if (settled.length > 0) continue;
      this.#stepFor(first);
      if (this.#isTurnDue()) await letEventLoopTurn();
    }
    this.#isDriving = false;
  }

  /** `first` is the wait with the earliest deadline. An error of the step fails every wait. */
  #stepFor(first: Wait): void {
    try {
      this.#skipIfIdle(first.untilMs);
      if (first.untilMs === Infinity) {
        if (this.#isDeadlocked() || !this.#step(Infinity)) throw this.#deadlock();
        return;
      }
      if (this.#step(first.untilMs)) return;
      this.#laws.scheduler.skipTo(first.untilMs);
      this.#waits.pop()?.reject(this.#notReached(first.withinMs));
    } catch (error) {
      while (this.#waits.size > 0) this.#waits.pop()?.reject(error);
    }
  }

  #skipIfIdle(untilMs: number): void {
    const policy = this.idlePolicy;
    const { scheduler } = this.#laws;
    if (policy === null || scheduler.now < Math.max(this.#lookAt, this.#readAt + READ_MS)) return;
    const quietMs = scheduler.now - Math.max(this.#activeAt, scheduler.appointedAt);
    if (quietMs < policy.quietMsMin || scheduler.now < scheduler.disturbedAt + RECOVERY_MS) return;
    this.#lookAt = scheduler.now + policy.quietMsMin;
    const dueMs = Math.min(untilMs, scheduler.nextAppointment);
    if (dueMs < Infinity && quietMs >= policy.quietMs()) scheduler.jumpTo(dueMs);
  }

  #isTurnDue(): boolean {
    if (this.#laws.expectsRejections === true) {
      this.#laws.expectsRejections = false;
      return true;
    }
    if (this.#steps - this.#stepsAtTurn < STEPS_PER_TURN) return false;
    this.#stepsAtTurn = this.#steps;
    return true;
  }

  #isDeadlocked(): boolean {
    const { now, appointedAt, nextAppointment } = this.#laws.scheduler;
    if (nextAppointment === Infinity) return now - Math.max(this.#progressAt, appointedAt) >= DEADLOCK_MS;
    return this.#hasOnlyOffers();
  }

  /** Offers are at most an hour apart, so a timer that is half a day away is another one. A nearer one fires before the day is over. */
  #hasOnlyOffers(): boolean {
    if (this.now - this.#changedAt < ONLY_OFFERS_MS / 4) return false;
    const isLater = this.#laws.scheduler.hasAppointmentAfter(this.now + ONLY_OFFERS_MS / 2);
    if (isLater || this.idlePolicy?.hasDivergedTasks() !== true) this.noteChange();
    return this.now - this.#changedAt >= ONLY_OFFERS_MS;
  }

  #deadlock(): SimulationFailed {
    const waiting = this.idlePolicy?.describe() ?? '';
    return new SimulationFailed(
      `deadlock: the test waits, but nothing is due that could end the wait (seed ${this.seed}, ${this.now.toFixed(3)} ms)` +
        (waiting === '' ? '' : `; ${waiting}`),
    );
  }

  #step(untilMs: number): boolean {
    const hasRun = this.#laws.scheduler.step(untilMs);
    if (hasRun) this.#steps += 1;
    return hasRun;
  }

  #notReached(withinMs: number): SimulationFailed {
    return new SimulationFailed(
      `not reached within ${withinMs} ms (seed ${this.seed}, ${this.now.toFixed(3)} ms, ${this.trace.lines} lines of trace)`,
    );
  }
}

/**
 * Drains the microtask queue: a `nextTick` callback queued from a microtask runs only once that queue is empty. This is about
 * ten times cheaper than a turn of the event loop, which handlers must not depend on anyway.
 */
async function letPromisesRun(): Promise<void> {
  await Promise.resolve();
  await new Promise<void>((resolve) => nextTick(resolve));
}

/** Uses a message, because a test may have replaced every kind of timer with a fake one. */
function letEventLoopTurn(): Promise<void> {
  const { port1, port2 } = new MessageChannel();
  return new Promise((resolve) => {
    port2.once('message', () => {
      port2.close();
      resolve();
    });
    port1.postMessage(null);
  });
}

function fail(error: SimulationFailed): void {
  throw error;
}
