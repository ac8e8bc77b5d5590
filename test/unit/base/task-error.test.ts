/** Whatever a handler throws becomes an error that can be recorded, and says why. */
import { describe, expect, test } from 'vitest';
import { errorText } from '../../../src/domain/base/error-text.ts';
import { taskErrorOf } from '../../../src/runtime/agent/attempts/task-error.ts';
import { DoNotRetry } from '../../../src/values/errors/do-not-retry.ts';
import { validatorFor } from '../../../src/wire/validation/validator.ts';
import { CAUSES_MAX, ReportSchema, STACK_MAX } from '../../../src/wire/messages/work.ts';

class TooHot extends RangeError {}
const withMessage = (message: unknown): Error => Object.assign(new Error(), { message });
const hostile = new Proxy(
  {},
  {
    getPrototypeOf: () => {
      throw new Error('not to be looked at');
    },
    get: () => {
      throw new Error('not to be read');
    },
  },
);
const loop = new Error('again');
loop.cause = loop;
const refused = Object.assign(new Error('connect ECONNREFUSED 127.0.0.1:9'), { code: 'ECONNREFUSED' });

test.each([
  ['an error', new Error('no'), { name: 'Error', message: 'no' }],
  [
    'an error with a code',
    Object.assign(new TypeError('no'), { code: 'E' }),
    { name: 'TypeError', message: 'no', code: 'E' },
  ],
  ['an error of a class without a name of its own', new TooHot('no'), { name: 'TooHot', message: 'no' }],
  ['a code that is a number', { code: 14, message: 'unavailable' }, { message: 'unavailable', code: '14' }],
  ['an object like an error', { code: 'E_LIMIT', message: 'slow' }, { message: 'slow', code: 'E_LIMIT' }],
  ['an object that is not an error', { status: 503 }, { message: '{"status":503}' }],
  ['an instance without fields', new Map(), { message: '[object Map]' }],
  ['a text', 'no', { message: 'no' }],
  ['an empty text', '', { message: 'the handler threw an empty string' }],
  ['nothing', undefined, { message: 'undefined' }],
  ['null', null, { message: 'null' }],
  ['a symbol', Symbol('why'), { message: 'Symbol(why)' }],
  ['an empty error', new RangeError(), { name: 'RangeError', message: 'RangeError' }],
  ['an error without a message', withMessage(undefined), { name: 'Error', message: 'Error' }],
  ['an error whose message is an object', withMessage({ why: 1 }), { name: 'Error', message: '{"why":1}' }],
  ['an emoji at the cut', `${'x'.repeat(8_191)}😀!`, { message: `${'x'.repeat(8_191)}😀` }],
  ['half of a character', 'x\ud83d', { message: 'x\ufffd' }],
])('%s', (_, thrown, error) => {
  const { stack: _stack, ...said } = taskErrorOf(thrown);
  expect(said).toEqual(error);
});

test.each([
  ['a self-referencing object without a prototype', circular()],
  ['an object that throws when inspected', hostile],
])('%s cannot be shown as text', (_, thrown) => {
  expect(taskErrorOf(thrown)).toEqual({
    message: 'the handler threw a value that cannot be converted to text',
  });
});

function circular(): object {
  const value = Object.create(null) as Record<string, unknown>;
  value['self'] = value;
  return value;
}

describe("an error's causes are kept:", () => {
  const cause = { name: 'Error', message: refused.message, code: 'ECONNREFUSED' };
  test.each([
    ['a cause', new TypeError('fetch failed', { cause: refused }), [cause]],
    [
      'the cause of a cause',
      new Error('no page', { cause: new TypeError('fetch failed', { cause: refused }) }),
      [{ name: 'TypeError', message: 'fetch failed' }, cause],
    ],
    [
      'all errors of an AggregateError',
      new AggregateError([new Error('one'), refused], 'all failed'),
      [{ name: 'Error', message: 'one' }, cause],
    ],
    ['the cause of a DoNotRetry', new DoNotRetry('bad page', { cause: refused }), [cause]],
    ['a cause that is a text', new Error('no', { cause: 'full' }), [{ message: 'full' }]],
    ['no cause for an error that is its own cause', loop, undefined],
  ])('%s', (_, thrown, causes) => {
    expect(taskErrorOf(thrown).causes).toEqual(causes);
  });

  test('and summarised in one line without repeats', () => {
    const thrown = new Error('no page: fetch failed', {
      cause: new Error('fetch failed', { cause: refused }),
    });
    expect(errorText(taskErrorOf(thrown))).toBe(`no page: fetch failed: ${refused.message}`);
  });
});

test('the stack is kept without its message', () => {
  const { stack = '' } = taskErrorOf(new Error('secret\nof two lines'));
  expect(stack).toMatch(/^at .*task-error\.test\.ts:\d+:\d+/);
  expect(stack).not.toContain('secret');
});

test('the report is accepted however large the error is', () => {
  const long = '😀'.repeat(10_000);
  let thrown = Object.assign(new Error(long), { name: long, code: long });
  for (let i = 0; i < 30; i += 1) {
    const cause = new AggregateError(Array(1_000).fill(thrown), long, { cause: thrown });
    thrown = Object.assign(cause, { name: long, code: long, stack: `x\n${'    at y\n'.repeat(10_000)}` });
  }
  const error = taskErrorOf(thrown);
  expect(error.causes).toHaveLength(CAUSES_MAX);
  expect(error.stack).toHaveLength(STACK_MAX);
  const report = { kind: 'failed', id: 't', attempt: 1, error, isFinal: false };
  expect(validatorFor(ReportSchema).check({ incarnation: 'i', reports: [report] }).kind).toBe('ok');
});
