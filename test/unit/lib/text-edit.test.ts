/** Edits of long texts. */
import { expect, test } from 'vitest';
import { composed, edited, editOf } from '../../../src/lib/text-edit.ts';
import { SeededRandom } from '../../../src/simulation/index.ts';

const isWellFormed = (text: string) => Buffer.from(text).toString() === text;

test.each([['ab'], ['abcdefghijklmnopqrstuvwxyz{}":,'], ['😀😁𝄞x']])(
  'an edit of a text made of %s gives the new text, also after UTF-8',
  (alphabet) => {
    const random = new SeededRandom(1);
    const letters = Array.from(alphabet);
    const textOf = (length: number) => Array.from({ length }, () => letters[random.below(letters.length)]!);
    let found = 0;
    for (let round = 0; round < 200; round += 1) {
      const text = textOf(random.below(3_000));
      const before = text.join('');
      for (let i = random.below(6); i > 0; i -= 1)
        text.splice(random.below(text.length + 1), random.below(50), ...textOf(random.below(50)));
      const after = text.join('');
      const edit = editOf(before, after);
      if (edit === null) continue;
      found += 1;
      expect(edited(before, edit)).toBe(after);
      expect(isWellFormed(edit.text)).toBe(true);
    }
    expect(found).toBeGreaterThan(150);
  },
);

test.each([
  ['a run of one letter', 'x'.repeat(20_000)],
  ['similar records', Array.from({ length: 500 }, (_, id) => ({ id, status: 'open', owner: 'nobody yet' }))],
])('changes before and after %s take few characters', (_, bulk) => {
  const textOf = (state: string, count: number) =>
    JSON.stringify({ state, bulk, count, last: [state, count] });
  expect(editOf(textOf('even', 9), textOf('odd', 10))?.text.length).toBeLessThan(80);
});

test.each([
  ['puts one first', (list, item) => list.unshift(item)],
  ['puts one first and drops the last', (list, item) => list.unshift(item) && list.pop()],
  ['adds one and drops the first', (list, item) => list.push(item) && list.shift()],
  ['replaces five', (list, item) => [1, 2, 3, 4, 5].map((i) => (list[i * 311] = item))],
  ['moves one to the front', (list) => list.unshift(...list.splice(1_234, 1))],
])('a change that %s among records with few distinct values takes few characters', (_, change) => {
  const random = new SeededRandom(1);
  const texts = ['hello', 'ok', 'thanks', 'see you tomorrow at the usual place'];
  const message = () => ({
    author: `user-${random.below(3)}`,
    type: 'message',
    text: texts[random.below(4)],
  });
  const list = Array.from({ length: 2_000 }, message);
  for (let count = 0; count < 20; count += 1) {
    const before = JSON.stringify({ count, list, again: count });
    change(list, message());
    const after = JSON.stringify({ count: count + 1, list, again: count + 1 });
    const edit = editOf(before, after)!;
    expect(edited(before, edit)).toBe(after);
    expect(edit.text.length).toBeLessThan(500);
  }
});

test('successive edits combine into one that gives the last text from the first', () => {
  const random = new SeededRandom(1);
  const textOf = (length: number) => Array.from({ length }, () => random.below(36).toString(36));
  for (let round = 0; round < 50; round += 1) {
    const text = textOf(2_000);
    const first = text.join('');
    let combined = editOf(first, first)!;
    for (let step = 0; step < 10; step += 1) {
      const before = text.join('');
      for (let i = random.below(4); i > 0; i -= 1)
        text.splice(random.below(text.length + 1), random.below(50), ...textOf(random.below(50)));
      combined = composed(combined, editOf(before, text.join(''))!);
      expect(edited(first, combined)).toBe(text.join(''));
    }
  }
});

test('the combined edit of a counter stays small', () => {
  const textOf = (count: number) => JSON.stringify({ a: 'x'.repeat(99), count, b: 'y'.repeat(99) });
  let combined = editOf(textOf(0), textOf(1))!;
  for (let count = 1; count < 1_234; count += 1)
    combined = composed(combined, editOf(textOf(count), textOf(count + 1))!);
  expect(edited(textOf(0), combined)).toBe(textOf(1_234));
  expect(JSON.stringify(combined).length).toBeLessThan(60);
});

test('there is no edit between unrelated texts', () => {
  expect(editOf('a'.repeat(5_000), 'b'.repeat(5_000))).toBeNull();
});

test.each([[[3, 0, 1]], [[0, 4, 2]], [[0, 0]], [[0, 0, 5, 0, 0, 5]]])(
  'the copies %j are refused',
  (copies) => {
    expect(edited('hello', { text: 'ab', copies }, 10)).toBeNull();
  },
);
