/**
 * The unanswered requests from one sender to one receiver. Several may be in flight, so that a task does not wait for the round trips
 * of others. Any of them may be lost or overtaken, so the sender must not put the same task into two of them.
 *
 * At first, and after any failure, the sender waits until nothing is in flight and sends a single request. Only its answer opens the
 * window again, so a receiver that is gone or overloaded gets one request at a time.
 */

export interface Flight<T> {
  readonly content: T;
  readonly bytes: number;
  /** It was sent alone, to find out whether the receiver answers. */
  readonly isTrial: boolean;
}

const FLIGHTS_MAX = 8;
/** No further request is sent while those in flight have this size together. */
const BYTES_MAX = 262_144;

export class RequestWindow<T> {
  /** In the order in which they were sent. */
  readonly flights: Flight<T>[] = [];
  #bytes = 0;
  #isOpen = false;

  get isEmpty(): boolean {
    return this.flights.length === 0;
  }

  get hasCapacity(): boolean {
    return this.isEmpty || (this.#isOpen && this.flights.length < FLIGHTS_MAX && this.#bytes < BYTES_MAX);
  }

  sent(content: T, bytes: number): Flight<T> {
    const flight = { content, bytes, isTrial: !this.#isOpen };
    this.flights.push(flight);
    this.#bytes += bytes;
    return flight;
  }

  /** Call once for each flight, however it has ended. */
  ended(flight: Flight<T>): void {
    this.flights.splice(this.flights.indexOf(flight), 1);
    this.#bytes -= flight.bytes;
    this.#isOpen ||= flight.isTrial;
  }

  /** Call after `ended` if the request got no answer, or was refused as a whole. */
  failed(): void {
    this.#isOpen = false;
  }
}
