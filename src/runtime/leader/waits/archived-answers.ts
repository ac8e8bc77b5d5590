/** Reads the answer to a request whose key was archived between its receipt and the wait for its answer. Nothing is written for that. */
import { run } from '../../../coroutine.ts';
import type { StoredAnswer } from '../../../domain/answers/answers-model.ts';
import { addressOfTicket } from '../../../domain/archive/addresses.ts';
import { keptKey } from '../../../domain/archive/archived-keys.ts';
import type { FleetState } from '../../../domain/base/state.ts';
import type { Clock, Subscription } from '../../../ports.ts';
import type { ArchiveReader } from '../../archive/reader.ts';
import { Timeout } from '../../messaging/timeout.ts';

const RETRY_MS = 500;

interface Options {
  readonly state: FleetState;
  readonly clock: Clock;
  readonly reader: ArchiveReader;
  readonly isOver: () => boolean;
  /** Sends the results of waits that were settled outside an entry. */
  readonly flush: () => void;
}

export class ArchivedAnswers {
  readonly #options: Options;

  constructor(options: Options) {
    this.#options = options;
  }

  mayHave(ticket: string): boolean {
    const { state, reader } = this.#options;
    return state.archivedKeys > 0 && reader.peek(addressOfTicket(ticket)) !== 'absent';
  }

  /** Calls `done` later, with what the archive has at that moment. An unreadable block makes the caller wait until it gives up. */
  read(ticket: string, done: (answer: StoredAnswer | undefined) => void): Subscription {
    const { state, clock, reader, isOver, flush } = this.#options;
    const address = addressOfTicket(ticket);
    const timeout = new Timeout(clock);
    let isClosed = false;
    const attempt = (): void => {
      if (isOver()) return;
      run(reader.find([address]), (outcome) => {
        if (isClosed || isOver()) return;
        if (outcome.kind !== 'found') {
          timeout.set(RETRY_MS, attempt);
          return;
        }
        const row = outcome.rows.get(address)?.row;
        done(row?.kind === 'key' ? keptKey(state, row, state.at)?.answer : undefined);
        flush();
      });
    };
    timeout.set(0, attempt);
    return {
      close: () => {
        isClosed = true;
        timeout.clear();
      },
    };
  }
}
