/**
 * One TCP connection between a process and the broker. Each end has its own state, so the connection can be half-open. Sent
 * bytes arrive even if the sender closes, unless the receiver has closed.
 */
import type { Laws } from './laws.ts';
import { Pipe } from './pipe.ts';
import type { SimulatedProcess } from './process.ts';
import type { SeededRandom } from './random.ts';

/** The client's side of a link. */
export interface LinkOwner {
  readonly process: SimulatedProcess;
  /** Called when the connection is lost, but not when the owner closes it. */
  readonly lost: (reason: string) => void;
  /** Called when the broker enters lame duck mode. */
  readonly warned?: () => void;
}

export class Link {
  readonly number: number;
  readonly process: SimulatedProcess;
  readonly toBroker: Pipe;
  readonly toClient: Pipe;
  readonly #laws: Laws;
  #owner: LinkOwner | null;
  #isBrokerOpen = true;
  #isOutCut = false;
  /** Called when the broker's end closes, to end this connection's subscriptions and consumers. */
  onBrokerClosed: (link: Link) => void = () => undefined;

  constructor(of: { number: number; owner: LinkOwner; random: SeededRandom }) {
    const { process } = of.owner;
    this.number = of.number;
    this.process = process;
    this.#owner = of.owner;
    this.#laws = process.laws;
    const parts = { laws: process.laws, random: of.random };
    this.toBroker = new Pipe({ ...parts, hand: (arrival) => arrival() });
    this.toClient = new Pipe({ ...parts, hand: (arrival) => process.run(arrival) });
  }

  get isBrokerOpen(): boolean {
    return this.#isBrokerOpen;
  }

  /** Both ends are closed and nothing is in transit. */
  get isOver(): boolean {
    return this.#owner === null && !this.#isBrokerOpen && this.toBroker.isEmpty;
  }

  /** Sends from the client. Ignored once the client's end is closed, even if its process is still running. */
  send(arrival: () => void): void {
    if (this.#owner !== null) this.toBroker.send(arrival);
  }

  cut(direction: { readonly in: boolean; readonly out: boolean }): void {
    if (direction.in) this.toClient.cut();
    if (direction.out) this.toBroker.cut();
    this.#isOutCut ||= direction.out;
  }

  heal(): void {
    this.#isOutCut = false;
    this.toClient.heal();
    this.toBroker.heal();
    // A close by the client during the cut now reaches the broker.
    if (this.#owner === null) this.#closeAtBroker();
  }

  /** Closes the client's end: on purpose, after a timeout, or because the process died. */
  closeByClient(): void {
    if (this.#owner === null) return;
    this.#owner = null;
    this.toClient.discard();
    if (!this.#isOutCut) this.#closeAtBroker();
    else if (!this.#laws.faults.strikes('bytesLinger')) this.toBroker.discard();
  }

  /** Closes the broker's end. The client learns of it after the data already in transit. */
  closeByBroker(reason: string): void {
    if (!this.#isBrokerOpen) return;
    this.#closeAtBroker();
    this.toBroker.discard();
    this.toClient.send(() => this.lose(reason));
  }

  /** The client detects the loss. Runs in the simulated process. */
  lose(reason: string): void {
    const owner = this.#owner;
    if (owner === null) return;
    this.closeByClient();
    owner.lost(reason);
  }

  warn(): void {
    this.toClient.send(() => this.#owner?.warned?.());
  }

  #closeAtBroker(): void {
    if (!this.#isBrokerOpen) return;
    this.#isBrokerOpen = false;
    this.onBrokerClosed(this);
  }
}
