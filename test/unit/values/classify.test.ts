/** How the classes of several errors combine. `test/steps/client-errors.test.ts` has the errors of real clients. */
import { expect, test } from 'vitest';
import { worseOf } from '../../../src/domain/base/failure-class.ts';
import { classify } from '../../../src/values/errors/classify.ts';

const failure = (fields = {}) => Object.assign(new Error('failed'), fields);
const http = (status) => failure({ status });
const refused = failure({ code: 'ECONNREFUSED' });
const slowConnect = failure({ code: 'ETIMEDOUT', syscall: 'connect' });
const group = (...members) => new AggregateError(members);
const circular = failure();
circular.cause = circular;
const { proxy: revoked, revoke } = Proxy.revocable({}, {});
revoke();

test.each(
  [
    ...[400, 402, 410, 413, 422].map((status) => [`HTTP ${status}`, http(status), 'invalidRequest']),
    ...[401, 403, 404, 409, 500].map((status) => [`HTTP ${status}`, http(status), 'other']),
    ['a message', new Error('503 ECONNREFUSED timeout'), 'other'],
    ['a numeric code that resembles a SQLSTATE', failure({ code: 22_001 }), 'other'],
    ['a failed lookup', failure({ code: 'ENOTFOUND', syscall: 'getaddrinfo' }), 'notReached'],
    ['a timeout while connecting', slowConnect, 'notReached'],
    ['a wrapper that repeats its code', failure({ code: 'ETIMEDOUT', cause: slowConnect }), 'notReached'],
    ['a wrapper with its own timeout', failure({ name: 'TimeoutError', cause: refused }), 'outcomeUnknown'],
    ['a wrapper without a sign', failure({ cause: failure({ cause: http(402) }) }), 'invalidRequest'],
    ['a cause without a sign', failure({ status: 400, cause: failure() }), 'invalidRequest'],
    ['a list of details', failure({ status: 400, errors: [{ field: 'card' }] }), 'invalidRequest'],
    ['a group with a timeout', group(http(400), refused, http(503), http(504)), 'outcomeUnknown'],
    ['a group with 503', group(http(400), refused, http(503)), 'unavailable'],
    ['a group with a refusal', group(http(400), failure(), refused), 'notReached'],
    ['a group with a bug', group(http(400), failure()), 'other'],
    ['a group of invalid requests', group(http(400), http(402)), 'invalidRequest'],
    ['a suppressed error', new SuppressedError(failure(), http(503)), 'unavailable'],
    ['a cycle', circular, 'other'],
    ['a revoked proxy', revoked, 'other'],
    ['null', null, 'other'],
  ].map(([name, error, expected]) => [name, () => error, expected]),
)('%s', (_, errorOf, expected) => {
  expect(classify(errorOf())).toBe(expected);
});

test('a try that did not arrive does not hide one that may have had its effect', () => {
  expect(worseOf('other', 'notReached')).toBe('other');
  expect(worseOf('outcomeUnknown', 'invalidRequest')).toBe('outcomeUnknown');
  expect(worseOf(undefined, 'notReached')).toBe('notReached');
});
