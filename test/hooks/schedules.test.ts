/** A schedule does not take what its client carries, and says so. */
import { expect, test } from 'vitest';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { valueFleet } from '../simulation/support/value-fleet.ts';

const tenant = () => ({ tenant: 'acme' });
const outsideRequest = () => {
  throw new TypeError('there is no request');
};

test.each([
  ['a tenant', 1, tenant, undefined],
  ['a tenant, beside entries of the task', 1, tenant, { job: 'report' }],
  ['a tenant that the task has too', 0, tenant, { tenant: 'other' }],
  ['an undefined tenant', 0, () => ({ tenant: undefined }), undefined],
  ['only a trace', 0, () => ({ 'sentry-trace': 'a-b', baggage: 'c=d' }), undefined],
  ['an error', 0, outsideRequest, undefined],
])('two schedules of a client with %s cause %i warnings', async (_, count, carried, own) => {
  const warnings = [];
  const log = { ...silentLog, warn: (_fields, text) => warnings.push(text) };
  const fleet = await (await valueFleet()).connectFleet({ log, carried });
  for (const name of ['a', 'b'])
    await fleet.schedule(name, { task: { type: 'echo', carried: own }, everyMs: 60_000 });
  expect(warnings).toEqual(Array(count).fill(expect.stringMatching(/\(tenant\).*option carried/)));
});
