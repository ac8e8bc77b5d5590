/** The parsers of src/lib/parse: tables of real input, and seeded properties against independent references. */
import { execFileSync } from 'node:child_process';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { timeOrderedId } from '../../../src/domain/base/ids.ts';
import { parsedOrThrow } from '../../../src/domain/base/parsed.ts';
import { parseBoolean } from '../../../src/lib/parse/boolean.ts';
import { exactByteSize, parseByteSize } from '../../../src/lib/parse/byte-size.ts';
import { parseCommandLine } from '../../../src/lib/parse/command-line.ts';
import { exactDuration, parseDuration } from '../../../src/lib/parse/duration.ts';
import { parseFraction } from '../../../src/lib/parse/fraction.ts';
import { normalizeId } from '../../../src/lib/parse/id.ts';
import { parseJson } from '../../../src/lib/parse/json.ts';
import { parseList } from '../../../src/lib/parse/list.ts';
import { parseInteger, parseNumber } from '../../../src/lib/parse/number.ts';
import type { Parsed } from '../../../src/lib/parse/parsed.ts';
import { parseTimestamp } from '../../../src/lib/parse/timestamp.ts';

const runs = { numRuns: 300 };
const valueOf = <T>(parsed: Parsed<T>) => parsedOrThrow('field', parsed);

async function holds<T>(arbitrary: fc.Arbitrary<T>, check: (value: T) => void) {
  await fc.assert(fc.property(arbitrary, check), runs);
}

/** A regular expression is the expected message; anything else is the expected value. */
function table(parse: (text: string) => Parsed<unknown>, rows: Record<string, unknown>) {
  it.each(Object.entries(rows))('%j → %s', (text, expected) => {
    if (expected instanceof RegExp) expect(() => valueOf(parse(text))).toThrow(expected);
    else expect(valueOf(parse(text))).toEqual(expected);
  });
}

describe('integer', () => {
  table((text) => parseInteger(text, { min: 1 }), {
    ' 42\r': 42,
    '+7': 7,
    '010': 10,
    '5.0': 5,
    '1e3': 1000,
    '50_000': 50_000,
    '50 000': /50_000/,
    '1,000,000': /50_000/,
    '1.000.000': /50_000/,
    '1__0': /an integer/,
    '1.000': /field is ambiguous: "1.000" can mean 1000 or 1; write 1000 or 1$/,
    '50,000': /ambiguous/,
    '12.345': /ambiguous/,
    '1.5': /an integer of 1 or more, not "1.5"/,
    '0': /1 or more/,
    '': /not ""/,
    '1,00,0': /a number like/,
    '4\u200b': /not "4\\u200b"/,
    '9007199254740993': /too large/,
  });

  it('reads every integer, and refuses it with the separators of any country', async () => {
    await holds(
      fc.tuple(fc.oneof(fc.maxSafeInteger(), fc.nat(2e6)), fc.constantFrom('en', 'de', 'fr', 'de-CH')),
      ([value, locale]) => {
        const text = value.toLocaleString(locale);
        expect(valueOf(parseInteger(String(value)))).toBe(value);
        expect(parseInteger(text).ok).toBe(Math.abs(value) < 1_000);
      },
    );
  });
});

describe('number', () => {
  table(parseNumber, {
    '1.125': 1.125,
    '0.500': 0.5,
    '1,5': /0\.5/,
    '.5': 0.5,
    '1,234.5': /a number like/,
    '1.234,5': /a number like/,
    '0x10': 16,
    '-2': -2,
    '2.500': /ambiguous/,
    '1,125': /ambiguous/,
    '1e999': /a number/,
    '1e-999': /a number/,
    NaN: /a number/,
    Infinity: /a number/,
  });

  it('is not ambiguous where the range excludes thousands', () => {
    expect(valueOf(parseNumber('1.000', { max: 10 }))).toBe(1);
  });

  it('reads every finite number as JavaScript prints it', async () => {
    await holds(fc.double({ noNaN: true, noDefaultInfinity: true }), (value) => {
      expect(valueOf(parseNumber(String(value)))).toBe(value + 0);
    });
  });
});

describe('duration', () => {
  table(parseDuration, {
    '5m': 300_000,
    '1.5h': 5_400_000,
    '1h30m': 5_400_000,
    '1h 30 min': 5_400_000,
    '1,5h': /0\.5/,
    '1.1h': 3_960_000,
    '30S': 30_000,
    '2 days': 172_800_000,
    '1w': 604_800_000,
    PT5M: 300_000,
    P1DT1S: 86_401_000,
    '1.500s': 1_500,
    '5000': 5_000,
    '0': 0,
    '1e3': 1_000,
    '5.000': /ambiguous/,
    '1.500ms': /ambiguous/,
    '1,500s': /ambiguous/,
    '5M': /months/,
    P1M: /a duration/,
    '1h30': /a duration/,
    '5 parsecs': /the units are/,
    '1:30': /a duration/,
    '-5s': /0ms or more/,
    '1.5': /whole number of milliseconds/,
    '': /a duration/,
    P: /a duration/,
  });

  it('states its range in units', () => {
    expect(() => valueOf(parseDuration('2d', { min: 1, max: 86_400_000 }))).toThrow(
      'from 1ms to 1d, not "2d"',
    );
  });

  it('adds up its parts, and reads what it prints', async () => {
    await holds(
      fc.tuple(fc.nat(999), fc.nat(99), fc.nat(99), fc.nat(999), fc.constantFrom('', ' ')),
      ([h, m, s, ms, gap]) => {
        const total = ((h * 60 + m) * 60 + s) * 1_000 + ms;
        expect(valueOf(parseDuration([`${h}h`, `${m}m`, `${s}s`, `${ms}ms`].join(gap)))).toBe(total);
        expect(valueOf(parseDuration(`${total / 1_000}s`))).toBe(total);
        expect(valueOf(parseDuration(exactDuration(total - ms)))).toBe(total - ms);
      },
    );
  });
});

describe('byte size', () => {
  table(parseByteSize, {
    '1024': 1_024,
    '64kB': 64_000,
    '512Mi': 2 ** 29,
    '1.5 GiB': 1.5 * 2 ** 30,
    '1g': 1e9,
    '10 bytes': 10,
    '0x1b': 27,
    '1.000': /ambiguous/,
    '1,500MB': /ambiguous/,
    '1.5': /whole number/,
    '5 XB': /a size like/,
    MB: /a size like/,
    '-1': /0B or more/,
  });

  it('reads what it prints', async () => {
    await holds(fc.tuple(fc.nat(5_000), fc.nat(4)), ([count, power]) => {
      expect(valueOf(parseByteSize(exactByteSize(count * 1_024 ** power)))).toBe(count * 1_024 ** power);
    });
  });
});

describe('boolean', () => {
  table(parseBoolean, { 'False\r': false, '1': true, '': /true or false/, maybe: /not "maybe"/ });

  it('ignores letter case', async () => {
    const pairs = fc.constantFrom<[string, string]>(['true', 'false'], ['yes', 'no'], ['on', 'off']);
    await holds(
      pairs.chain((pair) => fc.tuple(...pair.map((word) => fc.mixedCase(fc.constant(word))))),
      (words) => {
        expect(words.map((word) => valueOf(parseBoolean(word)))).toEqual([true, false]);
      },
    );
  });
});

describe('fraction', () => {
  table(parseFraction, {
    '0.5': 0.5,
    '0,5': /like 0\.5/,
    '50%': 0.5,
    '50 %': 0.5,
    '0.5%': 0.005,
    '2/3': 2 / 3,
    '1': 1,
    '1.000': 1,
    '50': /write 50%/,
    '0': /above 0/,
    '101%': /at most 1/,
    '1/0': /a fraction/,
    '%': /a fraction/,
  });

  it('gives a percentage the value of the same decimal', async () => {
    await holds(fc.integer({ min: 1, max: 100_000 }), (count) => {
      expect(valueOf(parseFraction(`${count / 1_000}%`))).toBe(Number(`${count}e-5`));
    });
  });
});

describe('list', () => {
  table(parseList, {
    'gpu,linux': ['gpu', 'linux'],
    ' gpu , linux,\r': ['gpu', 'linux'],
    'Ada Lovelace': ['Ada Lovelace'],
    "O'Neil\nb": ["O'Neil", 'b'],
    '["a", "b,c"]': ['a', 'b,c'],
    '': [],
    '"a': /quote/,
    '"a"b': /quote/,
  });

  it('returns the items that were joined', async () => {
    await holds(
      fc.tuple(fc.array(fc.stringMatching(/^\w[\w ,.@]{0,8}\w$/)), fc.constantFrom(',', ', ', '\r\n')),
      ([items, gap]) => {
        expect(
          valueOf(parseList(items.map((item) => (item.includes(',') ? `"${item}"` : item)).join(gap))),
        ).toEqual(items);
      },
    );
  });
});

describe('id', () => {
  it('restores an id from lower case, and leaves other text alone', async () => {
    await holds(
      fc.record({
        kind: fc.constantFrom('task', 'proposal'),
        at: fc.nat(),
        genesis: fc.string(),
        ordinal: fc.nat(),
      }),
      (parts) => {
        const id = timeOrderedId(parts);
        expect(normalizeId(` ${id.toLowerCase()}\r`)).toBe(id);
      },
    );
    expect(normalizeId('worker-1')).toBe('worker-1');
  });
});

describe('timestamp', () => {
  const noon = Date.UTC(2026, 2, 1, 12);
  table(parseTimestamp, {
    '2026-03-01T12:00:00Z': noon,
    '2026-03-01T12:00': noon,
    '2026-03-01 12:00:00 UTC': noon,
    '2026-03-01t13:00+01': noon,
    '2026-03-01 06:30:00 -0530': noon,
    '2026-03-01': noon - 43_200_000,
    '2026-02-28T24:00': noon - 43_200_000,
    '2026-03-01T12:00:00.123456Z': noon + 123,
    [noon]: noon,
    [noon / 1_000]: noon,
    [`${noon / 1_000}.5`]: noon + 500,
    '0': 0,
    '2026-02-30': /that month has 28 days/,
    '2100-02-29': /28 days/,
    '2024-02-29': Date.UTC(2024, 1, 29),
    '0000-01-01': /no year 0/,
    '2026-13-01': /no month 13/,
    '2026-03-01T25:00': /time of day/,
    '2026-03-01T12:00+25:00': /offset/,
    '2026-03-01T13:00:00 01:00': /%2B/,
    '01/03/2026': /ambiguous/,
    '20260301': /ambiguous/,
    '2026-03-01 12:00 CET': /as an offset/,
    [noon * 1_000]: /microseconds/,
    yesterday: /not "yesterday"/,
  });

  it('agrees with Date at every offset', async () => {
    await holds(
      fc.tuple(fc.integer({ min: -6e13, max: 2e14 }), fc.integer({ min: -14, max: 14 })),
      ([ms, hours]) => {
        const offset = `${hours < 0 ? '-' : '+'}${String(Math.abs(hours)).padStart(2, '0')}:00`;
        expect(
          valueOf(parseTimestamp(new Date(ms + hours * 3_600_000).toISOString().replace('Z', offset))),
        ).toBe(ms);
      },
    );
  });
});

describe('command line', () => {
  table(parseCommandLine, {
    'python3 args.py --title "Daily report"': ['python3', 'args.py', '--title', 'Daily report'],
    './my\\ program a=1,b=2\r': ['./my program', 'a=1,b=2'],
    'sh -c "echo \\$X | wc" \'\'': ['sh', '-c', 'echo $X | wc', ''],
    'curl http://host/?a=1&b=2#c $HOME *': ['curl', 'http://host/?a=1&b=2#c', '$HOME', '*'],
    "echo it's": /unclosed ' quote/,
    'a | b': /operator \|.*sh -c/,
    'a 2>&1': /operator/,
    'a\\': /backslash/,
  });

  it('splits as sh does', async () => {
    const of = (...units: string[]) => fc.string({ unit: fc.constantFrom(...units), maxLength: 4 });
    const section = fc.oneof(
      of('a', '=', ',', '\\ ', '\\\\', '\\"', "\\'", '\\a', '\\$'),
      of('a', ' ', '\\', '"', '$', '|').map((text) => `'${text}'`),
      of('a', ' ', "'", '\\\\', '\\"', '\\$', '\\`', '\\a', '|').map((text) => `"${text}"`),
    );
    const sections = await fc.sample(fc.array(fc.oneof(section, fc.constant(' '))), runs);
    const lines = sections.map((parts) => `x ${parts.join('')}`);
    const script = lines.map((line) => `printf '<%s>' ${line}\necho`).join('\n');
    const ours = lines.map((line) =>
      valueOf(parseCommandLine(line))
        .map((word) => `<${word}>`)
        .join(''),
    );
    expect(ours).toEqual(execFileSync('sh', { input: script, encoding: 'utf8' }).trimEnd().split('\n'));
  });
});

describe('JSON', () => {
  table(parseJson, {
    '\ufeff{"a":[1,{}]}\r\n': { a: [1, {}] },
    '9007199254740992': 2 ** 53,
    '0.1234567890123456789': Number('0.1234567890123456789'),
    '0e5': 0,
    '{"id":1234567890123456789}':
      /field.id is the integer 1234567890123456789, which would arrive as 1234567890123456800/,
    '{"x":[0,1e999]}': /field.x.1 must be a finite number/,
    '[1e-999]': /field.0 .* as 0/,
    '{"a":{"b":1,"\\u0062":2}}': { a: { b: 2 } },
    '{"a":[],"a":{}}': { a: {} },
    '{"__proto__":[9007199254740993]}': /field.__proto__.0 is the integer/,
    '{"a key that is \\"long\\"":["a string that is long",1e999]}': /field.a key that is "long".1 must be/,
    '[1,\r\n2,\r\n]': /line 3, column 1: Array item expected$/,
    "{'a':1}": /column 2: Quoted object key expected$/,
    '{"a":NaN}': /column 6: Object value expected/,
    '[1] // x': /column 5: Expected end of input$/,
    '{"a":1}\n{"a":2}': /line 2, column 1/,
    '"C:\\dir"': /column 4: Invalid escape character$/,
    '"a long string, \\n then C:\\dir"': /column 27: Invalid escape character$/,
    '"a\nb"': /column 3: Invalid character$/,
    '"a string that is not closed': /column 29: End of string/,
    '007': /column 2/,
    '': /end of input/,
  });

  it('treats __proto__ and constructor as data', () => {
    const text = '{"__proto__":{"polluted":1},"constructor":{"prototype":2}}';
    const value = valueOf(parseJson(text));
    expect(JSON.stringify(value)).toBe(text);
    expect(Object.getPrototypeOf(value)).toBe(Object.prototype);
  });

  it.each(['{"pin":§§}', '{"pin":"\\§"}', '{"pin":"\\u§§§§"}', '{"pin":777.}', '{§:1}', '"a"§', '["a" "§"]'])(
    'quotes nothing of %s',
    (text) => {
      expect(parseJson(text)).toEqual({ ok: false, message: expect.not.stringMatching(/§|777|pin/) });
    },
  );

  it('finds an inexact number under one of two long keys', () => {
    const key = 'k'.repeat(300);
    expect(parseJson(`{"${key}a":9007199254740993,"${key}b":0}`).ok).toBe(false);
  });

  it('does not count the brackets in strings', () => {
    expect(parseJson(JSON.stringify(Array.from({ length: 100_000 }, () => '"[{[{[{'))).ok).toBe(true);
  });

  it('allows 32 levels, and refuses more than the stack holds', () => {
    expect(parseJson('['.repeat(32) + ']'.repeat(32)).ok).toBe(true);
    expect(() => valueOf(parseJson('['.repeat(33) + ']'.repeat(33)))).toThrow('the limit is 32 levels');
    expect(() => valueOf(parseJson('['.repeat(4e5)))).toThrow('the limit is 32 levels');
  });

  it('reads what JSON.stringify writes', async () => {
    await holds(fc.tuple(fc.jsonValue({ maxDepth: 5 }), fc.nat(2)), ([value, indent]) => {
      const text = JSON.stringify(value, null, indent);
      expect(valueOf(parseJson(text))).toEqual(JSON.parse(text));
    });
  });

  it('reports a syntax error exactly where JSON.parse throws', async () => {
    const damage = fc.constantFrom(
      '',
      ',',
      '"',
      '\\',
      ':',
      '{',
      '}',
      '[',
      ']',
      '0',
      '-',
      '.',
      'e',
      ' ',
      '\n',
    );
    await holds(
      fc.tuple(fc.json({ maxDepth: 3 }), fc.nat(), fc.nat(1), damage),
      ([json, place, removed, added]) => {
        const at = place % json.length;
        const text = json.slice(0, at) + added + json.slice(at + removed);
        const parsed = parseJson(text);
        if (parsed.ok) expect(parsed.value).toEqual(JSON.parse(text));
        else if (parsed.path === undefined) expect(() => void JSON.parse(text)).toThrow(SyntaxError);
      },
    );
  });
});

it('the last day of every month of four centuries is the one that Date gives', () => {
  for (let month = 1; month <= 400 * 12; month += 1) {
    const last = new Date(Date.UTC(1800, month, 0));
    const text = last.toISOString().slice(0, 10);
    expect(parseTimestamp(text)).toEqual({ ok: true, value: last.getTime() });
    expect(parseTimestamp(`${text.slice(0, 8)}${last.getUTCDate() + 1}`).ok).toBe(false);
  }
});
