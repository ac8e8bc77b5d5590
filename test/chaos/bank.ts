/**
 * Transfers between actors during a chaos run. The bank has a client of its own, whose links lose some of the messages that carry
 * answers, and deliver others twice.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { connectFleet, type Fleet } from '../../src/index.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { keyringOf } from '../../src/sdk/options/encryption-keys.ts';
import type { SeededRandom } from '../../src/simulation/engine/random.ts';
import { account, OPENING_BALANCE, type Transfer } from '../support/bank-account.ts';
import { startTcpProxy, type TcpProxy } from '../support/tcp-proxy.ts';
import { Books, type Answer } from './books.ts';
import type { Check } from './finding.ts';
import { persistently } from './persistently.ts';

interface BankOptions {
  readonly fleet: string;
  readonly servers: readonly { readonly host: string; readonly port: number }[];
  readonly random: SeededRandom;
  readonly onRefusal: (error: unknown) => void;
}

/** Counts the messages that have answers in them. */
interface AnswerMessages {
  sent: number;
  lost: number;
  doubled: number;
}

export type BankFigures = Readonly<Books['figures'] & AnswerMessages>;

export interface Bank {
  readonly figures: BankFigures;
  /** Waits for the open transfers, ends every account, and disconnects. */
  close(): Promise<void>;
  checks(): readonly Check[];
}

const names = Array.from({ length: 40 }, (_, i) => `account-${i}`);
/** Transfers that are under way at once. */
const TELLERS = 12;
const PAUSE_MS_MAX = 600;
/** Of this many messages with answers, one is lost and one arrives twice. */
const FAULT_EVERY = 10;
/** A call without an idempotency key cannot be made again, so the client itself must outlast every fault. */
const TIMEOUT_MS = 3_600_000;

export async function startBank({ fleet: name, servers, random, onRefusal }: BankOptions): Promise<Bank> {
  const messages = { sent: 0, lost: 0, doubled: 0 };
  const links = await Promise.all(servers.map((server) => startFaultyLink(server, messages)));
  const options = {
    servers: links.map(({ url }) => url),
    fleet: name,
    timeoutMs: TIMEOUT_MS,
    log: silentLog,
  };
  const fleet = await persistently(() => connectFleet(options), onRefusal);
  const books = new Books(names);
  let isOpen = true;
  let transfers = 0;
  const tellers = Array.from({ length: TELLERS }, async () => {
    do {
      await makeTransfer(fleet, books, random, transfers++);
      await delay(random.below(PAUSE_MS_MAX));
    } while (isOpen);
  });
  return {
    get figures() {
      return { ...books.figures, ...messages };
    },
    close: async () => {
      isOpen = false;
      await Promise.all(tellers);
      await Promise.all(
        names.map(async (each) => books.closed(each, await fleet.actor(account, each).call('close'))),
      );
      await fleet.close();
      for (const link of links) await link.stop();
    },
    checks: () => books.checks(),
  };
}

/** Every third transfer has an idempotency key, and is asked for again: during the first call, or after its answer. */
async function makeTransfer(fleet: Fleet, books: Books, random: SeededRandom, number: number): Promise<void> {
  // The first accounts are so busy that they stay resident and meet in cycles. The last ones go cold.
  const oneOf = (all: readonly string[]): string =>
    all[Math.floor(all.length * random.next() ** 3)] as string;
  const from = oneOf(names);
  const transfer: Transfer = {
    number,
    to: oneOf(names.filter((name) => name !== from)),
    amount: 1 + random.below(OPENING_BALANCE / 2),
    by: random.next() < 0.5 ? 'request' : 'send',
  };
  const idempotencyKey = number % 3 === 0 ? `transfer-${number}` : undefined;
  const ask = (): Promise<Answer> =>
    fleet.actor(account, from).call('transfer', transfer, { idempotencyKey }).catch(String);
  const first = ask();
  if (idempotencyKey !== undefined) {
    if (random.next() < 0.5) await first;
    books.answeredAgain(...(await Promise.all([first, ask()])));
  }
  books.answered(from, transfer, await first);
}

/** The statuses of an answer, which both encodings have as plain text. In a sealed run, any reply may be an answer. */
const answerSigns = keyringOf({}) === undefined ? ['replied', 'rejected'] : ['MSG _INBOX'];

function startFaultyLink(
  server: BankOptions['servers'][number],
  messages: AnswerMessages,
): Promise<TcpProxy> {
  const edit = (frame: Buffer): Buffer => {
    if (!answerSigns.some((sign) => frame.includes(sign))) return frame;
    switch (messages.sent++ % FAULT_EVERY) {
      case 0:
        messages.lost += 1;
        return Buffer.alloc(0);
      case 1:
        messages.doubled += 1;
        return Buffer.concat([frame, frame]);
      default:
        return frame;
    }
  };
  return startTcpProxy(server, { edit });
}
