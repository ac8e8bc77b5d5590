/** Text from users and agents, as the command prints it. */
import { expect, test } from 'vitest';
import { timeOfDayText } from '../../../src/cli/output/time-of-day.ts';
import { statusText } from '../../../src/cli/commands/status.ts';
import { taskText } from '../../../src/cli/commands/task.ts';
import { logText } from '../../../src/cli/output/logger.ts';
import { factsOf, tableOf } from '../../../src/cli/output/output.ts';
import {
  clipped,
  colors,
  jsonBlock,
  LINE_WIDTH_MAX,
  rendered,
  compose,
} from '../../../src/cli/output/styled.ts';
import { withFleetOption } from '../../../src/lib/suggestions.ts';
import { pastStateQueries } from '../../../src/runtime/reads/past-state-queries.ts';
import { Harness } from '../support/harness.ts';

const hostile = '\u001b[32mok\nhealth  healthy\r\u202e\u200b';
const escaped = '\\u001b[32mok\\nhealth  healthy\\r\\u202e\\u200b';

test('a string is escaped wherever it is placed, even in the colours that the command uses', () => {
  expect(rendered(hostile, true)).toBe(escaped);
  expect(rendered([hostile, [hostile]], true)).toBe(`${escaped}\n${escaped}`);
  expect(rendered(compose`a\n${colors.red(hostile)}`, true)).toBe(`a\n\u001b[31m${escaped}\u001b[39m`);
  expect(rendered(compose`${colors.red(hostile)}`, false)).toBe(escaped);
});

test('columns line up after wide characters, combining marks, escapes and colours', () => {
  const rows = [['日本語'], ['🫠👩\u200d💻'], ['e\u0301ก\u0e34'], ['\n'], [colors.red('ab')], [null]];
  const table = tableOf(
    ['a', 'b'],
    rows.map((row) => [...row, '|']),
  );
  expect(rendered(table, false).split('\n')).toEqual([
    'a       b',
    '日本語  |',
    '🫠👩\u200d💻    |',
    'e\u0301ก\u0e34      |',
    '\\n      |',
    'ab      |',
    '–       |',
  ]);
});

test.each([
  ['abcde', 5, 'abcde'],
  ['abcdef', 5, 'abcd…'],
  ['日本語', 5, '日本…'],
  ['日本語', 4, '日…'],
  ['👩\u200d💻👩\u200d💻', 3, '👩\u200d💻…'],
  ['abc', 0, ''],
])('%s clipped to %i columns is %s', (text, width, shown) => {
  expect(clipped(text, width)).toBe(shown);
});

test('long text is clipped, but a JSON result is whole and keeps its value', () => {
  const long = 'x'.repeat(100_000);
  expect(rendered(long, false)).toBe(`${'x'.repeat(LINE_WIDTH_MAX - 1)}…`);
  const json = rendered(jsonBlock({ long, hostile }), true);
  expect(json).toMatch(/^[ -~\n]+$/);
  expect(JSON.parse(json)).toEqual({ long, hostile });
});

test('a fact that is wider than the terminal stays in its column', () => {
  const facts = factsOf([['target', `${'x'.repeat(22)}status  approved`]], 30);
  expect(rendered(facts, false)).toBe(`target  ${'x'.repeat(22)}\n        status  approved`);
});

test('a target, an error and its stack cannot forge a line of `task`', () => {
  const fleet = new Harness();
  const task = pastStateQueries(fleet.state, 'night').task(fleet.submit({ type: 'scan' }))!;
  const error = { message: hostile, name: hostile, stack: hostile };
  const text = rendered(taskText({ ...task, target: hostile, error }), false);
  expect(text).toContain(`target       ${escaped}\n`);
  expect(text).toContain(`error        ${escaped}\n`);
  expect(text).not.toMatch(/^health|[^ -~\n–]/m);
});

test('`status` lists each reason as an item, and suggests commands for its own fleet', () => {
  const status = pastStateQueries(new Harness().state, 'night').status();
  const text = rendered(statusText({ ...status, reasons: [hostile, 'run `conclave resume ada`'] }), false);
  expect(
    text
      .split('\n')
      .slice(2, 4)
      .map((line) => line.trim()),
  ).toEqual([`- ${escaped}`, '- run `conclave resume --fleet night ada`']);
});

test.each([
  ["conclave resume 'type:scan'", 'default', "conclave resume 'type:scan'"],
  [
    '`conclave agents` or `conclave verify`',
    'night',
    '`conclave agents --fleet night` or `conclave verify --fleet night`',
  ],
  ['`conclave up`, `conclave agent --help`', 'night', '`conclave up`, `conclave agent --help`'],
])('the suggestion %s in fleet %s', (message, fleet, shown) => {
  expect(withFleetOption(message, fleet)).toBe(shown);
});

test('a log record is one line, followed only by an indented stack', () => {
  const record = {
    level: 40,
    time: 0,
    agent: 'ada',
    msg: hostile,
    err: { message: hostile, stack: 'a\n\u001b' },
  };
  expect(rendered(logText(record), false).replace(/^\[[\d:]{8}(Z|[+-][\d:]{5})\] /, '')).toBe(
    `WARN: ada: ${escaped} {"err":{"message":"${escaped}"}}\n    a\n    \\u001b`,
  );
});

test('a time of day has its offset', () => {
  expect(Date.parse(`2026-03-01T${timeOfDayText(Date.UTC(2026, 2, 1, 12, 0, 5))}`) % 86_400_000).toBe(
    43_205_000,
  );
});
