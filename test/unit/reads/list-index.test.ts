/** The leader builds its index of tasks at the first list, a slice at a time. */
import { expect, test } from 'vitest';
import type { FleetState } from '../../../src/domain/base/state.ts';
import type { Clock, Incoming } from '../../../src/ports.ts';
import { ListIndex } from '../../../src/runtime/leader/list-index.ts';
import { INDEXED_AT_ONCE } from '../../../src/runtime/reads/queries.ts';

/** A leader with this many compressed tasks. `log` has each slice, answer and refusal. */
function stage(compressedSize: number) {
  const [log, timers] = [[] as string[], [] as (() => void)[]];
  let left = compressedSize;
  const clock: Clock = {
    now: () => 0,
    wallNow: () => 0,
    setTimeout: (run) => timers.push(run),
    clearTimeout: () => undefined,
  };
  const prepareSome = (): boolean => {
    if (left > 0) log.push('slice');
    left -= INDEXED_AT_ONCE;
    return left <= 0;
  };
  const index = new ListIndex({
    options: { clock },
    state: { tasks: { compressedSize } } as FleetState,
    queries: { prepareSome },
    requestQueue: { refuse: (_, { code }) => void log.push(code) },
  });
  const list = (name: string): void => index.whenBuilt({} as Incoming, () => log.push(name));
  return { log, list, tick: () => timers.shift()?.() };
}

test('the first list starts the index, and lists wait for its last slice in their order', () => {
  const { log, list, tick } = stage(3 * INDEXED_AT_ONCE);
  tick();
  expect(log).toEqual([]);
  list('first');
  tick();
  list('second');
  expect(log).toEqual(['slice', 'slice']);
  tick();
  list('third');
  expect(log).toEqual(['slice', 'slice', 'slice', 'first', 'second', 'third']);
});

test('with few compressed tasks, the query is left to build what it needs', () => {
  const { log, list } = stage(INDEXED_AT_ONCE - 1);
  list('first');
  expect(log).toEqual(['first']);
});

test('at most a thousand lists wait', () => {
  const { log, list } = stage(3 * INDEXED_AT_ONCE);
  for (let i = 0; i <= 1_000; i += 1) list('list');
  expect(log).toEqual(['slice', 'LIMIT_REACHED']);
});
