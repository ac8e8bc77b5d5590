/** Ledger entries as bytes. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { Entry } from '../../../src/domain/base/events.ts';
import { encode } from '../../../src/wire/encoding/codec.ts';
import { decodeEntry, encodeEntry, hashOf } from '../../../src/wire/encoding/entry.ts';
import { Harness } from '../support/harness.ts';

/** An entry with many kinds of events. */
function sample(): Entry {
  const fleet = new Harness();
  fleet.join('a', { capabilities: ['x'], labels: { zone: 'ä€😀' }, slots: 3 });
  fleet.propose({ data: { threshold: 0.95 } });
  fleet.completed(fleet.running('a', { payload: { list: [1, -1, 1e21, null, ''] }, idempotencyKey: 'k' }));
  fleet.failed(fleet.running('a'));
  const [, ...rest] = fleet.entries;
  return { ...fleet.entries[0]!, previous: 'ab'.repeat(32), events: rest.flatMap((entry) => entry.events) };
}

it('entries survive a round trip', () => {
  expect(decodeEntry(encodeEntry(sample()))).toEqual(sample());
});

it('entries encode deterministically, so stored bytes can be compared with sent bytes', () => {
  expect(encodeEntry(sample())).toEqual(encodeEntry(sample()));
  expect(hashOf(encodeEntry(sample()))).toBe(hashOf(encodeEntry(sample())));
});

it("an entry's hash changes with any byte", () => {
  const data = encodeEntry(sample());
  expect(hashOf(data)).toMatch(/^[0-9a-f]{64}$/);
  for (let i = 0; i < data.length; i += 7) {
    const changed = Uint8Array.from(data);
    changed[i] = (changed[i] ?? 0) ^ 1;
    expect(hashOf(changed)).not.toBe(hashOf(data));
  }
});

describe('invalid entries are reported without throwing:', () => {
  const good = sample();
  it.each<[string, unknown]>([
    ['nothing', null],
    ['a number', 5],
    ['a list', [good]],
    ['another version', { ...good, v: 2 }],
    ['no genesis', { ...good, genesis: undefined }],
    ['a fractional term', { ...good, term: 1.5 }],
    ['no leader', { ...good, leader: 5 }],
    ['no incarnation', { ...good, incarnation: null }],
    ['no time', { ...good, at: '5' }],
    ['no previous hash', { ...good, previous: 0 }],
    ['no list of events', { ...good, events: {} }],
  ])('%s', (_, value) => {
    expect(decodeEntry(encode(value, 'msgpack'))).toBeNull();
  });

  it('no bytes at all', () => {
    expect(decodeEntry(new Uint8Array())).toBeNull();
  });

  it('any bytes', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 200 }), (data) => {
        expect(decodeEntry(data)).toBeNull();
      }),
      { numRuns: 1_000 },
    );
  });

  it('a changed or truncated entry decodes to an entry or to nothing', async () => {
    const data = encodeEntry(good);
    await fc.assert(
      fc.property(fc.nat(data.length - 1), fc.nat(255), fc.nat(data.length - 1), (place, byte, cut) => {
        const changed = Uint8Array.from(data);
        changed[place] = byte;
        const entry = decodeEntry(changed);
        if (entry !== null) expect(entry).toMatchObject({ v: 1, events: expect.any(Array) });
        expect(decodeEntry(data.slice(0, cut))).toBeNull();
      }),
      { numRuns: 2_000 },
    );
  });
});
