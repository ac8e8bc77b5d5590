/** Keeps a client's messages to one address in the order of the calls, although a large one takes several requests. */
import { isRecord } from '../../domain/base/fields.ts';

export class SendOrder {
  /** By address: settles when the latest request that others must wait for has ended. */
  readonly #latest = new Map<string, Promise<unknown>>();

  /** Whether the request must go through `inTurn`, because it is behind a large message. */
  isHeldUp(request: object): boolean {
    return this.#latest.size > 0 && addressesOf(request).some((each) => this.#latest.has(each));
  }

  /** Calls `send` when the earlier requests to the same addresses have ended. Later ones wait for it. */
  inTurn<T>(request: object, send: () => Promise<T>): Promise<T> {
    const addresses = addressesOf(request);
    const earlier = addresses.flatMap((each) => this.#latest.get(each) ?? []);
    const sent = earlier.length === 0 ? send() : Promise.all(earlier).then(send);
    const release = (): void => {
      for (const each of addresses) if (this.#latest.get(each) === ended) this.#latest.delete(each);
    };
    const ended: Promise<void> = sent.then(release, release);
    for (const each of addresses) this.#latest.set(each, ended);
    return sent;
  }
}

function addressesOf(request: { readonly messages?: unknown }): string[] {
  const messages: unknown[] = Array.isArray(request.messages) ? request.messages : [request];
  return messages.filter(isRecord).map(({ id, type, name }) => JSON.stringify([id, type, name]));
}
