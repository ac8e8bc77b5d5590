/** The tokens that a server takes now, and the WebSockets that were opened with them: these end with their token. */
import type { Socket } from 'node:net';
import { isDeepStrictEqual } from 'node:util';
import { checkTokens, type TokenEntry } from './tokens.ts';

export class KnownTokens {
  #entries: readonly TokenEntry[];
  /** Each with the entry that let it in. */
  readonly #sockets = new Map<Socket, TokenEntry>();

  constructor(entries: readonly TokenEntry[]) {
    this.#entries = entries;
  }

  get entries(): readonly TokenEntry[] {
    return this.#entries;
  }

  /** Counts from the next request on. Throws `INVALID`, and changes nothing then. */
  replace(entries: readonly TokenEntry[]): void {
    this.#entries = checkTokens(entries);
    for (const [socket, opener] of this.#sockets)
      if (!entries.some((entry) => isDeepStrictEqual(entry, opener))) socket.destroy();
  }

  /** A WebSocket is asked for its token once, and would outlive it. */
  endWith(opener: TokenEntry, socket: Socket): void {
    this.#sockets.set(socket, opener);
    socket.once('close', () => {
      this.#sockets.delete(socket);
    });
  }
}
