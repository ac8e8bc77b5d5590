/** An option that would have no effect is refused where the type is defined. */
import { expect, test } from 'vitest';
import { createMachine } from 'xstate';
import { declareActor, defineActor, defineSource, defineTask, defineWorkflow } from '../../src/index.ts';
import { defineMachine } from '../../src/machines/index.ts';

const actor = { state: () => ({}), methods: {} };
const define = {
  task: (options) => defineTask('a', options),
  workflow: (options) => defineWorkflow('a', options),
  actor: (options) => defineActor('a', { ...actor, ...options }),
  declaration: (options) => declareActor('a', { ...actor, ...options }),
  machine: (options) => defineMachine('a', createMachine({}), options),
  source: (options) => defineSource('a', { stream: 'S', route: () => null, ...options }),
};
const migrate = (old) => old;

test.each([
  ['actor', { defaults: { expiresMs: 1_000 } }, 'defaults.expiresMs'],
  ['declaration', { defaults: { expiresMs: 1_000 } }, 'defaults.expiresMs'],
  ['actor', { defaults: { name: 'one' } }, 'defaults.name'],
  ['actor', { defaults: { idempotencyKey: 'one' } }, 'defaults.idempotencyKey'],
  ['actor', { defaults: () => ({}) }, 'defaults'],
  ['actor', { migrate }, 'migrate'],
  ['actor', { cleanupMs: 1_000 }, 'cleanupMs'],
  ['task', { defaults: { keepHistory: false } }, 'defaults.keepHistory'],
  ['task', { defaults: { retries: 0 } }, 'defaults.retries'],
  ['task', { defaults: 5 }, 'defaults'],
  ['workflow', { defaults: { values: 'exact' } }, 'defaults.values'],
  ['workflow', { idleMs: 1_000 }, 'idleMs'],
  ['machine', { defaults: { fromSnapshot: true } }, 'defaults.fromSnapshot'],
  ['machine', { steps: { retries: 1 } }, 'steps'],
  ['source', { defaults: {} }, 'defaults'],
])('a %s with %j is refused for %s', (kind, options, field) => {
  expect(() => define[kind](options)).toThrow(
    expect.objectContaining({ code: 'INVALID', fields: [expect.objectContaining({ field })] }),
  );
});

test.each([
  [
    'actor',
    { defaults: { keepHistory: false, expiresMs: undefined } },
    { maxRetries: 5, keepHistory: false },
  ],
  ['actor', { version: 2, migrate }, { minVersion: 2 }],
  ['machine', { defaults: { expiresMs: 1_000, keepHistory: false } }, { expiresMs: 1_000 }],
  ['task', { migrate, defaults: { expiresMs: 1_000, name: 'one' } }, { expiresMs: 1_000, name: 'one' }],
])('a %s with %j makes tasks with %j', (kind, options, task) => {
  expect(define[kind](options).task(null)).toMatchObject(task);
});
