/** Strict TypeScript of release 0.8.0 that derives its types from our functions. `make types` proves that it compiles. */
import { expect, expectTypeOf, test } from 'vitest';
import { z } from 'zod';
import {
  declareActor,
  defineActor,
  defineTask,
  defineWorkflow,
  type ActorDeclaration,
  type ActorDefinition,
  type ActorMethods,
  type ActorType,
  type Fleet,
  type TaskTypeOptions,
} from '../../src/index.ts';

const logged =
  <A extends unknown[], R>(f: (...a: A) => R) =>
  (...a: A): R =>
    f(...a);

const state = () => ({ count: 0 });
const methods = { read: () => new Date(0) };
type State = ReturnType<typeof state>;
type Methods = typeof methods;

test('a generic wrapper infers the state of an actor', () => {
  const defined = logged(defineActor)('a', { state, methods: { add: ({ state }) => ++state.count } });
  const declared = logged(declareActor)('a', { state, methods: { add: { result: z.number() } } });
  declared.handle({ add: ({ state }) => ++state.count });
  expectTypeOf((fleet: Fleet) => fleet.actor(defined, 'one').call('add')).returns.resolves.toBeNumber();
  expectTypeOf((fleet: Fleet) => fleet.actor(declared, 'one').call('add')).returns.resolves.toBeNumber();
});

test('explicit type arguments decide the values of an actor', () => {
  const json = defineActor<State, Methods>('a', { state, methods });
  const exact = defineActor<State, Methods, 'exact', unknown, string>('a', {
    values: 'exact',
    state,
    methods,
  });
  expectTypeOf((fleet: Fleet) => fleet.actor(json, 'one').call('read')).returns.resolves.toBeString();
  expectTypeOf((fleet: Fleet) =>
    fleet.actor(exact, 'one').call('read'),
  ).returns.resolves.toEqualTypeOf<Date>();
});

test('a wrapper passes on a definition of an exported type', () => {
  type Declared = { read: { result: z.ZodString } };
  const json = <S extends object, M extends ActorMethods<S>>(
    definition: ActorDefinition<S, M, undefined>,
  ): ActorType<S, M> => defineActor<S, M>('a', definition);
  const exact = (definition: ActorDefinition<State, Methods, 'exact'>) =>
    defineActor<State, Methods, 'exact'>('a', definition);
  const declared = <Values extends 'exact' | undefined>(
    declaration: ActorDeclaration<State, Declared, Values>,
  ) => declareActor<State, Declared, Values>('a', declaration);
  const derived = (...given: Parameters<typeof defineActor>) => defineActor(...given);
  expectTypeOf([json, exact, declared, derived]).toBeArray();
});

test('a wrapper has the type of the function, or extends that of its parameter', () => {
  const define: typeof defineActor = (type, definition) => defineActor(type, { ...definition, version: 2 });
  const declare: typeof declareActor = (type, declaration) =>
    declareActor(type, { ...declaration, version: 2 });
  type Declaration = Parameters<typeof declareActor>[1];
  interface Owned extends Declaration {
    readonly owner: string;
  }
  expectTypeOf([define, declare, (owned: Owned) => declareActor('a', owned)]).toBeArray();
});

test('cleanupMs is a number in options whose type is derived', () => {
  const ofTask: NonNullable<Parameters<typeof defineTask>[1]> = { cleanupMs: 1 };
  const ofWorkflow: NonNullable<Parameters<typeof defineWorkflow>[1]> = { cleanupMs: 2 };
  const exported: TaskTypeOptions<unknown, unknown, unknown, unknown> = { cleanupMs: 3 };
  const times: (number | undefined)[] = [ofTask.cleanupMs, ofWorkflow.cleanupMs, exported.cleanupMs];
  const task: typeof defineTask = (type, options) => {
    times.push(options?.cleanupMs);
    return defineTask(type, options);
  };
  const workflow: typeof defineWorkflow = (type, options) => {
    times.push(options?.cleanupMs);
    return defineWorkflow(type, options);
  };
  task('a', { cleanupMs: 4 });
  workflow('a', { cleanupMs: 5 });
  defineTask('a', ofTask);
  defineWorkflow('a', ofWorkflow);
  expect(times).toEqual([1, 2, 3, 4, 5]);
});

test('cleanupMs is also a number if the derived type has a type argument', () => {
  type OfTask = NonNullable<Parameters<typeof defineTask<string>>[1]>;
  type OfWorkflow = NonNullable<Parameters<typeof defineWorkflow<string>>[1]>;
  const margin = ({ cleanupMs = 0 }: OfTask | OfWorkflow): number => cleanupMs + 1_000;
  expect(margin({ cleanupMs: 1 })).toBe(1_001);
});
