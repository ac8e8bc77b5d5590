/** Which replies show a client that the ledger lacks something that it has seen. No time passes in these tests. */
import { expect, test } from 'vitest';
import { SeenLedger } from '../../src/sdk/requests/seen-ledger.ts';
import { termChangeText } from '../../src/wire/messages/term-change.ts';

/** Each term is its number, its first sequence and its start. */
const [first, second, third] = [
  [1, 1, 100],
  [2, 20, 200],
  [3, 50, 300],
];

function replyTo(header, rows, sequence = rows.at(-1)[1]) {
  const terms = rows.map(([term, begin, startedAt]) => ({ term, sequence: begin, startedAt }));
  return [terms.at(-1).term, sequence, termChangeText(header, terms) ?? undefined];
}

/** The client has seen entry 60, of the third term. */
function client() {
  const seen = new SeenLedger({ now: () => 0 });
  seen.admit(...replyTo(seen.header, [first, second, third], 60));
  return seen;
}

test.each([
  ['the same leader', [first, second, third], true, 0],
  ['its successor', [second, third, [4, 61, 400]], true, 0],
  ['a deposed leader', [first, second], false, 0],
  ['a leader that no longer keeps the term', [[200, 900, 9_000]], true, 0],
  ['a restored ledger with a lower term', [first, [2, 10, 400]], true, 1],
  ['a restored ledger with the same term', [first, second, [3, 50, 400]], true, 1],
  ['a restored ledger that lacks the last entry', [second, third, [4, 60, 400]], true, 1],
  ['a restored ledger that has grown', [third, [4, 55, 400], [5, 900, 500]], true, 1],
])('%s', (_, terms, isAdmitted, restores) => {
  const seen = client();
  const reply = replyTo(seen.header, terms);
  // The second is the reply to a concurrent request.
  expect([seen.admit(...reply), seen.admit(...reply)]).toEqual([isAdmitted, isAdmitted]);
  expect(seen.admit(...replyTo(seen.header, terms))).toBe(isAdmitted);
  expect(seen.restores).toBe(restores);
});

test.each([undefined, '', '3', '3@', 'x@1', '3@300 '])('the header %j gets no answer', (header) => {
  expect(replyTo(header, [first])[2]).toBeUndefined();
});
