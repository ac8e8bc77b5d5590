/** Compares the answers that the bank's client got with each other, and with the accounts at the end. */
import { isDeepStrictEqual } from 'node:util';
import { OPENING_BALANCE, type Confirmation, type Transfer } from '../support/bank-account.ts';
import { Finding, type Check } from './finding.ts';

/** A rejection is the text of its error. */
export type Answer = Confirmation | string;

/** Too little money, a cycle of transfers, and a call that three faults in a row have hit. */
const expectedRejection = /transfer \d+ lacks|would close a cycle|has lost its agent/;

interface Book {
  balance: number;
  /** The `paid` of each confirmation. */
  readonly paid: Set<number>;
}

export class Books {
  readonly figures = { confirmed: 0, rejected: 0, askedAgain: 0, openingSum: 0, closingSum: 0 };
  readonly #books: ReadonlyMap<string, Book>;
  readonly #balances = new Finding('accounts that differ from the answers to their transfers');
  readonly #answers = new Finding('transfers with a wrong answer, or with none');
  readonly #repeats = new Finding('repeated transfers that got another answer');

  constructor(names: readonly string[]) {
    this.#books = new Map(names.map((name) => [name, { balance: OPENING_BALANCE, paid: new Set() }]));
    this.figures.openingSum = names.length * OPENING_BALANCE;
  }

  answered(from: string, { number, to, amount }: Transfer, answer: Answer): void {
    if (typeof answer === 'string') {
      this.figures.rejected += 1;
      if (!expectedRejection.test(answer)) this.#answers.note(`transfer ${number}: ${answer}`);
      return;
    }
    const payer = this.#bookOf(from);
    if (answer.number !== number || payer.paid.has(answer.paid))
      this.#answers.note(`transfer ${number}: ${JSON.stringify(answer)}`);
    this.figures.confirmed += 1;
    payer.paid.add(answer.paid);
    payer.balance -= amount;
    this.#bookOf(to).balance += amount;
  }

  answeredAgain(first: Answer, second: Answer): void {
    this.figures.askedAgain += 1;
    if (!isDeepStrictEqual(first, second)) this.#repeats.note(JSON.stringify([first, second]));
  }

  /** Call when every transfer has its answer. */
  closed(name: string, found: { readonly balance: number; readonly paid: number }): void {
    const { balance, paid } = this.#bookOf(name);
    this.figures.closingSum += found.balance;
    if (found.balance !== balance || found.paid !== paid.size)
      this.#balances.note(
        `${name} has ${JSON.stringify(found)}, not ${balance} after ${paid.size} transfers`,
      );
  }

  checks(): readonly Check[] {
    const { openingSum, closingSum } = this.figures;
    const sum = new Finding("changes of the bank's sum");
    if (closingSum !== openingSum) sum.note(`from ${openingSum} to ${closingSum}`);
    return [sum, this.#balances, this.#answers, this.#repeats].map((finding) => finding.check());
  }

  #bookOf(name: string): Book {
    return this.#books.get(name) as Book;
  }
}
