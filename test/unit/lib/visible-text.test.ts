import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { visibleBlock, visibleLine } from '../../../src/lib/visible-text.ts';

test.each([
  ['invoice_\u202efdp.exe', 'invoice_\\u202efdp.exe'],
  ['\u001b[32mok\u001b[39m', '\\u001b[32mok\\u001b[39m'],
  ['\u009b2J', '\\u009b2J'],
  ['a\r\nb\tc\u2028d\u0085', 'a\\r\\nb\\tc\\u2028d\\u0085'],
  ['ad\u200bmin\u00ad\ufeff\u2060\u061c', 'ad\\u200bmin\\u00ad\\ufeff\\u2060\\u061c'],
  ['a\u200db\u200cc\ufe0f', 'a\\u200db\\u200cc\\ufe0f'],
  ['\u3164\u2800', '\\u3164\\u2800'],
  ['ok\u{e0041}', 'ok\\udb40\\udc41'],
  ['\ud800', '\\ud800'],
  [`e${'\u0301'.repeat(7)}`, `e${'\u0301'.repeat(5)}\\u0301\\u0301`],
])('escapes hidden characters, giving $1', (text, shown) => {
  expect(visibleLine(text)).toBe(shown);
});

test.each([
  'José',
  'Vie\u0323\u0302t',
  '日本語',
  'שלום',
  'می\u200cخواهم',
  '👩🏽\u200d💻',
  '❤\ufe0f',
  '1\ufe0f\u20e3',
  'C:\\new',
])('leaves %s unchanged', (text) => {
  expect(visibleLine(text)).toBe(text);
});

test('a block keeps line ends and tabs, but not a bare carriage return', () => {
  expect(visibleBlock('a\n\tb\r\nc\rd\u202e')).toBe('a\n\tb\r\nc\\rd\\u202e');
});

test('escaping removes all controls, is idempotent, and preserves the value of JSON', async () => {
  const tricky = fc.constantFrom(...Array.from('\n\u001b\u202e\u200d\ufe0f\u0301\\"👩م\u{e0041}'));
  const unit = fc.oneof(
    tricky,
    fc.nat(0x3000).map((code) => String.fromCodePoint(code)),
  );
  const property = fc.property(fc.string({ unit, maxLength: 30 }), (text) => {
    const shown = visibleLine(text);
    expect(shown).not.toMatch(/[\p{Cc}\p{Bidi_Control}\p{Zl}\p{Zp}]/u);
    expect(visibleLine(shown)).toBe(shown);
    expect(JSON.parse(visibleLine(JSON.stringify(text)))).toBe(text);
  });
  await fc.assert(property, { numRuns: 500 });
});
