/** The checks of the chaos run's bank must notice each way in which a call can go wrong. */
import { expect, test } from 'vitest';
import { Books, type Answer } from '../../chaos/books.ts';

const confirmed = { number: 7, paid: 1 };
const [SUM, ACCOUNTS, ANSWER, REPEAT] = ['sum', 'accounts that differ', 'wrong answer', 'another answer'];

test.each<[string, { answer?: Answer; again?: Answer; a?: number; b?: number; paid?: number }, string[]]>([
  ['a transfer that ran once', {}, []],
  ['a rejection without an effect', { answer: 'transfer 7 lacks 1', a: 1_000, b: 1_000, paid: 0 }, []],
  ['a lost deposit', { b: 1_000 }, [SUM, ACCOUNTS]],
  ['a transfer that ran twice', { a: 980, b: 1_020, paid: 2 }, [ACCOUNTS]],
  ['a rejection with an effect', { answer: 'transfer 7 lacks 1' }, [ACCOUNTS]],
  ['the answer to another transfer', { answer: { number: 8, paid: 1 } }, [ANSWER]],
  ['an answer that is gone', { answer: 'no longer kept' }, [ACCOUNTS, ANSWER]],
  ['a repeat with a new answer', { again: { number: 7, paid: 2 } }, [REPEAT]],
])(
  'the books after %s',
  (_, { answer = confirmed, again = answer, a = 990, b = 1_010, paid = 1 }, expected) => {
    const books = new Books(['a', 'b']);
    books.answered('a', { number: 7, to: 'b', amount: 10, by: 'request' }, answer);
    books.answeredAgain(answer, again);
    books.closed('a', { balance: a, paid });
    books.closed('b', { balance: b, paid: 0 });
    const failed = books.checks().filter(({ found }) => found > 0);
    expect(failed.map(({ name }) => name)).toEqual(
      expected.map((words): unknown => expect.stringContaining(words)),
    );
  },
);
