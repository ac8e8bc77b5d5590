/** The durability of an acknowledgement, derived from what is known of the broker. */
import { expect, test } from 'vitest';
import { checkServer } from '../../../src/cli/doctor/check-broker.ts';
import { durabilityOf, type Broker } from '../../../src/domain/health/durability.ts';
import { isSound } from '../../../src/nats/ledger/broker.ts';
import { tooOld } from '../../../src/nats/server/server-version.ts';

const best: Broker = {
  version: '2.15.1',
  isSound: true,
  bytesMax: 1024 ** 3,
  replicas: 1,
  storage: 'file',
  fsync: { policy: 'always', source: 'started' },
  faults: [],
};
const asserted = { policy: 'always', source: 'asserted' } as const;
const lazy = { policy: 'lazy', source: 'asserted' } as const;

test.each<[string, Partial<Broker>, string, string]>([
  ['the strongest guarantees', {}, 'durable', 'on the disk of one server'],
  ['three copies', { replicas: 3 }, 'durable', 'on the disk of a majority of 3 servers'],
  [
    'an assertion',
    { fsync: asserted },
    'durable',
    'on the disk of one server, according to the configuration',
  ],
  ['an unknown fsync setting', { fsync: null }, 'unknown', 'stored by one server; possibly not yet on disk'],
  ['no version', { version: null, isSound: null }, 'unknown', 'on the disk of one server'],
  [
    'a server with delayed fsync',
    { fsync: lazy },
    'at_risk',
    'stored, but not yet on the disk, of one server, according to the configuration',
  ],
  ['an old server', { version: '2.12.1', isSound: false }, 'at_risk', 'on the disk of one server'],
  [
    'an old server with an unknown fsync setting',
    { isSound: false, fsync: null },
    'at_risk',
    'stored by one server; possibly not yet on disk',
  ],
  ['another stream', { faults: ['max_age is 1'] }, 'at_risk', 'on the disk of one server'],
  ['storage in memory', { storage: 'memory', faults: ['storage'] }, 'at_risk', 'in the memory of one server'],
])('with %s', (_, change, word, meaning) => {
  const { reasons, ...judged } = durabilityOf({ ...best, ...change });
  expect(judged).toEqual({ word, meaning });
  expect(reasons.length === 0).toBe(word === 'durable');
});

test('an uninspected broker has unknown durability', () => {
  expect(durabilityOf(null)).toMatchObject({ word: 'unknown', reasons: [expect.any(String)] });
});

test.each([
  ['2.14.6', false],
  ['2.14.7', false],
  ['2.14.8-RC.1', false],
  ['2.14.8', true],
  ['2.14.10', true],
  ['2.15.0', false],
  ['2.15.1-RC.2', false],
  ['v2.15.1', true],
  ['2.15.10-RC.1', true],
  ['2.16.0-dev', true],
  ['2.10.29', false],
  ['2.15.0-beta.1', false],
  ['3.0.0', true],
  ['dev', null],
  [undefined, null],
])('version %s keeps acknowledged writes: %s', (version, expected) => {
  expect(isSound(version)).toBe(expected);
});

test.each([
  ['2.14.7', 'warning'],
  ['2.14.10', 'unknown'],
  ['2.14.11-RC.2', 'unknown'],
  ['2.14.11', 'ok'],
  ['2.15.0', 'warning'],
  ['2.15.1', 'unknown'],
  ['2.15.3', 'unknown'],
  ['2.15.4', 'ok'],
  ['2.16.0', 'ok'],
])('the doctor judges version %s as %s', (version, verdict) => {
  const advice = verdict === 'ok' ? null : expect.stringMatching(/2\.15\.4.*2\.14\.11/);
  expect(checkServer({ ports: { serverInfo: { server_name: 'a', version } } })).toMatchObject({
    verdict,
    advice,
  });
});

test.each([
  ['2.9.25', true],
  ['2.10.0', false],
  ['2.14.5', false],
  ['dev', false],
])('a server of version %s is refused: %s', (version, expected) => {
  expect(tooOld('here', version)?.code === 'NATS_TOO_OLD').toBe(expected);
});
