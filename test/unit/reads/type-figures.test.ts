/** The figures of a type over time, from entries that come in any order. */
import { expect, test } from 'vitest';
import { TypeFigures } from '../../../src/runtime/reads/past/type-figures.ts';

const MINUTE_MS = 60_000;
const NOW = 10_000 * MINUTE_MS;
const span = { from: NOW - 4 * MINUTE_MS, stepMs: 2 * MINUTE_MS, steps: 2 };

/** A task's id is its type, a slash and its name. */
function stateWithout(...deleted: string[]) {
  const has = (id) => !deleted.includes(id);
  const head = (id) => ({ spec: { type: id.split('/')[0], options: { name: id.split('/')[1] } } });
  return { at: NOW - 1, tasks: { has, head, peek: head } };
}
const called = (id, ...calls) => ({ type: 'task.saved', id, calls });

test('outcomes and calls fall into the steps of their minutes', () => {
  const [figures, state] = [new TypeFigures(), stateWithout()];
  const add = (minutesAgo, ...events) => figures.add({ at: NOW - minutesAgo * MINUTE_MS, events }, state);
  add(1, { type: 'task.failed', id: 'a/1' }, called('a/2', {}, { cause: 'x' }), {
    type: 'task.saved',
    id: 'a/2',
  });
  add(3, { type: 'task.completed', id: 'a/3' }, { type: 'task.completed', id: 'b/1' });
  add(4, { type: 'task.completed', id: 'a/4' });
  add(5, { type: 'task.completed', id: 'a/5' });
  expect(figures.over('a', span, state)).toMatchObject({
    completed: [2, 0],
    failed: [0, 1],
    calls: [0, 2],
    rejected: [0, 1],
  });
});

test('a busy actor is found among 50,000, and a deleted one is not named', () => {
  const [figures, state] = [new TypeFigures(), stateWithout()];
  for (let i = 0; i < 50_000; i += 1) {
    const hot = i % 50 === 0 ? [called('a/hot', {})] : [];
    figures.add({ at: NOW - 1, events: [called(`a/${i}`, {}), ...hot] }, state);
  }
  expect(figures.over('a', span, state).busiest[0]).toEqual({ id: 'a/hot', name: 'hot', calls: 1_000 });
  expect(figures.over('a', span, stateWithout('a/hot')).busiest.map(({ name }) => name)).not.toContain('hot');
});

test('a type that finds no room is not reported as idle', () => {
  const [figures, state] = [new TypeFigures(), stateWithout()];
  const events = Array.from({ length: 201 }, (_, i) => ({ type: 'task.completed', id: `t${i}/1` }));
  figures.add({ at: NOW - 1, events }, state);
  expect([figures.over('t199', span, state).completed, figures.over('t200', span, state)]).toEqual([
    [0, 1],
    null,
  ]);
});
