/** `defineMachine` refuses an XState whose private parts differ. Each subclass stands for a release that has changed one. */
import { expect, test } from 'vitest';
import { StateMachine } from 'xstate';
import { defineMachine } from '../../src/machines/index.ts';

const ignore = (): void => undefined;

function machineWith(changeScope: (scope: any) => unknown) {
  class Changed extends (StateMachine as any) {
    getInitialSnapshot(scope: unknown, input: unknown) {
      return super.getInitialSnapshot(changeScope(scope), input);
    }

    transition(snapshot: unknown, event: unknown, scope: unknown) {
      return super.transition(snapshot, event, changeScope(scope));
    }
  }
  return new (Changed as any)({});
}

const withSystem = (more: object) => (scope: any) => ({
  ...scope,
  system: new Proxy(scope.system, {
    get: (system, key) => Reflect.get(more, key) ?? system[key].bind?.(system) ?? system[key],
  }),
});

test('a subclass that changes nothing is accepted', () => {
  expect(defineMachine('thing', machineWith(withSystem({}))).type).toBe('thing');
});

test.each([
  // As before 5.19.
  ['actionExecutor', () => machineWith((scope) => ({ ...scope, actionExecutor: ignore }))],
  ['scheduler.schedule', () => machineWith(withSystem({ scheduler: { schedule: ignore, cancel: ignore } }))],
  ['_sendInspectionEvent', () => machineWith(withSystem({ _sendInspectionEvent: ignore }))],
  ['_unregister', () => machineWith((scope) => ({ ...scope, stopChild: ignore }))],
])('an XState in which %s differs is refused, with the part and a remedy', (part, machine) => {
  expect(() => defineMachine('thing', machine())).toThrow(new RegExp(`\\(${part}: .*upgrade xstate`));
});
