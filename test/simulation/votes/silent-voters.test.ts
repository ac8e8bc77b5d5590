/** A voter that has not answered for five minutes is asked again, and its first call may still answer. */
import { describe, expect, test } from 'vitest';
import { simulateFleet } from '../../../src/simulation/index.ts';

const MINUTE = 60_000;
const log = { debug() {}, info() {}, warn() {}, error() {} };
const never = () => new Promise(() => {});

describe.each([
  ['the only voter for a seat', { panel: ['dns'] }],
  ['a voter of an electorate', {}],
])('%s', (_, who) => {
  /** `answers` has the voter's behaviour in each call. */
  async function voted(...answers) {
    const sim = simulateFleet({ seed: 1 });
    const calls = [];
    const vote = ({ signal }) => answers[calls.push({ signal, at: sim.world.now }) - 1](sim);
    const { fleet } = await sim.joinFleet({ id: 'ada', log, capabilities: ['dns'], vote });
    const { status } = await fleet.propose({ type: 'isolate', timeoutMs: 60 * MINUTE, ...who });
    return { status, calls, minutes: calls.map(({ at }) => Math.floor((at - calls[0].at) / MINUTE)) };
  }

  test('is asked again after five minutes', async () => {
    const { status, calls, minutes } = await voted(never, () => 'approve');
    expect([status, minutes]).toEqual(['approved', [0, 5]]);
    expect(calls.map(({ signal }) => signal.aborted)).toEqual([true, false]);
  });

  test('may still answer its first call after the second has failed, and gets twice the time', async () => {
    const slow = (sim) => sim.sleep(12 * MINUTE).then(() => 'approve');
    const { status, minutes } = await voted(slow, () => Promise.reject(new Error('busy')));
    expect([status, minutes]).toEqual(['approved', [0, 5]]);
  });
});
