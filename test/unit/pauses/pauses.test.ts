/** Work that an operator holds back. */
import { describe, expect, it } from 'vitest';
import { decidePause, decideUnpause } from '../../../src/domain/fleet/decide-pauses.ts';
import { pauseUntil } from '../../../src/domain/pauses/timed-pauses.ts';
import { Placement } from '../../../src/domain/placement/placement.ts';
import { restore, snapshotOf } from '../../../src/domain/fleet/snapshot.ts';
import { accept, Harness, refusalOf } from '../support/harness.ts';
import { PAUSES_MAX } from '../../../src/domain/pauses/pauses-model.ts';

function placed(fleet: Harness): number {
  const placement = new Placement(fleet.state, { loadOf: () => 0, isEligible: () => true });
  return placement.place(100, (each) => {
    const event = { type: 'task.assigned', ...each } as const;
    fleet.emit(event);
    placement.observe(event);
  });
}

describe('paused work', () => {
  it.each(['type:scan', 'capability:gpu', '*'])('does not start: %s', (name) => {
    const fleet = new Harness();
    fleet.join('ada', { slots: 9, capabilities: ['gpu'] });
    accept(decidePause(fleet, name));
    fleet.submit({ type: 'scan', requiredCapabilities: ['gpu'] });
    expect(placed(fleet)).toBe(0);
    fleet.submit({ type: 'clean' });
    expect(placed(fleet)).toBe(name === '*' ? 0 : 1);
    accept(decideUnpause(fleet, name));
    expect(placed(fleet)).toBe(name === '*' ? 2 : 1);
  });

  it('continues if it is already running', () => {
    const fleet = new Harness();
    fleet.join('ada');
    const id = fleet.running('ada');
    accept(decidePause(fleet, '*'));
    expect(fleet.task(id).status).toBe('running');
  });

  it('is paused once, and snapshots keep who paused it and why', () => {
    const fleet = new Harness();
    const asked = { by: 'grace', reason: 'a new rule set' };
    accept(decidePause(Object.assign(fleet, { asked }), 'type:scan'));
    expect(fleet.typesOf(() => decidePause(fleet, 'type:scan'))).toEqual([]);
    const { state } = restore(JSON.parse(JSON.stringify(snapshotOf(fleet.state, { lastHash: '' }))));
    expect([...state.pauses.values()]).toEqual([{ name: 'type:scan', since: fleet.at, ...asked }]);
  });
});

describe('a pause name', () => {
  it.each(['type:', 'type:a b', 'type:*', 'tenant:', ':', '*:x'])(
    'of an unknown kind is refused: %s',
    (name) => {
      expect(refusalOf(decidePause(new Harness(), name))).toBe('INVALID');
    },
  );

  it('without a colon refers to an agent, which is drained and resumed', () => {
    const fleet = new Harness();
    fleet.join('ada');
    accept(decidePause(fleet, 'ada'));
    expect(fleet.member('ada').status).toBe('draining');
    accept(decideUnpause(fleet, 'ada'));
    expect(fleet.member('ada').status).toBe('alive');
    expect(refusalOf(decidePause(fleet, 'nobody'))).toBe('NOT_FOUND');
  });

  it('that is not paused cannot be resumed', () => {
    expect(refusalOf(decideUnpause(new Harness(), 'type:scan'))).toBe('NOT_FOUND');
  });

  it('counts towards a limit of a thousand', () => {
    const fleet = new Harness();
    for (let i = 0; i < PAUSES_MAX; i += 1) accept(decidePause(fleet, `type:t${i}`));
    expect(refusalOf(decidePause(fleet, 'type:more'))).toBe('LIMIT_REACHED');
  });

  it('can be paused by an operator however many timed pauses there are', () => {
    const fleet = new Harness();
    for (let i = 0; i <= PAUSES_MAX; i += 1) pauseUntil(fleet, `tenant:${i}`, fleet.at + 1_000, 'HTTP 429');
    expect(fleet.state.pauses.size).toBe(PAUSES_MAX);
    accept(decidePause(fleet, '*'));
    expect(fleet.state.pauses.has('*')).toBe(true);
  });
});
