import { describe, expect, it } from 'vitest';
import { column, rowOf } from '../../../src/domain/base/rows.ts';
import { canonical } from '../../../src/domain/checks/state-hash.ts';
import { decidePause } from '../../../src/domain/fleet/decide-pauses.ts';
import { copyOf } from '../../../src/runtime/reads/past/copies.ts';
import { accept, Harness } from '../support/harness.ts';

describe('a row built from columns', () => {
  const row = rowOf<{ name: string; by?: string; at: number }>('a note', {
    name: column.text(),
    by: column.optionalText,
    at: column.number,
  });

  it('stores an absent field as null, and restores it as absent', () => {
    expect(row.write({ at: 3, name: 'a' })).toEqual(['a', null, 3]);
    expect(row.read(['a', null, 3])).toStrictEqual({ name: 'a', at: 3 });
  });

  it('names the record and the field that it cannot read', () => {
    expect(() => row.read(['a', null, 'late'])).toThrow(/field 2 of a note/);
    expect(() => row.read(['a'])).toThrow(/a note has 1 fields/);
  });
});

describe('the state of features', () => {
  it('does not change in a copy when the original changes', () => {
    const fleet = new Harness();
    const id = fleet.propose({ voters: ['eve', 'bob'] });
    const copy = copyOf(fleet.state);
    const before = canonical(copy);
    accept(decidePause(fleet, '*'));
    fleet.emit({ type: 'ballot.cast', id, voter: 'eve', isPerson: false, decision: 'approve', reason: null });
    fleet.emit({ type: 'proposal.decided', id, outcome: 'expired' });
    expect(canonical(copy)).toBe(before);
  });
});
