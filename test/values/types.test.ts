/** A type says what arrives. `make types` checks this file. */
import { expectTypeOf, test } from 'vitest';
import { remoteActor } from '../../src/browser/index.ts';
import {
  declareActor,
  defineActor,
  defineTask,
  defineWorkflow,
  type ActorDefinition,
  type ActorMethods,
  type Exact,
  type Fleet,
  type TaskType,
  type TaskTypeOptions,
} from '../../src/index.ts';
import type { TemporalNamespace } from '../../src/values/temporal-classes.ts';

test('a page gets JSON from an actor with exact values', () => {
  const auction = defineActor('auction', {
    state: () => ({}),
    methods: { closes: () => ({ at: new Date(0), bidders: new Set(['ada']) }), close: () => undefined },
  });
  const page = remoteActor<typeof auction>({ url: '/', token: () => '' });
  expectTypeOf(() => page.call('closes')).returns.resolves.toEqualTypeOf<{ at: string; bidders: string[] }>();
  expectTypeOf(() => page.call('close')).returns.resolves.toBeNull();
});

test('generic wrappers need not name the option values', () => {
  type Options<Payload> = TaskTypeOptions<Payload, Payload, unknown, unknown>;
  const task = <Payload>(options: Options<Payload>) => defineTask<Payload>('a', options);
  const spread = <Payload>(options: Options<Payload>) => defineTask<Payload>('a', { version: 2, ...options });
  const inferred = <Payload>(options: Options<Payload>) => defineTask('a', options);
  const workflow = <Payload>(options: Options<Payload>) => defineWorkflow('a', options);
  expectTypeOf(task<number>({})).toEqualTypeOf<TaskType<number>>();
  expectTypeOf(spread<number>({})).toEqualTypeOf<TaskType<number>>();
  expectTypeOf(inferred<number>({ values: 'exact' })).toEqualTypeOf<TaskType<number>>();
  expectTypeOf(workflow<number>({})).toExtend<TaskType<number>>();

  const actor = <S extends object, M extends ActorMethods<S>>(definition: ActorDefinition<S, M>) =>
    defineActor<S, M>('a', definition);
  const inferredActor = <S extends object, M extends ActorMethods<S>>(definition: ActorDefinition<S, M>) =>
    defineActor('a', definition);
  expectTypeOf([actor, inferredActor]).toBeArray();
  // @ts-expect-error Its steps would be typed as exact.
  defineWorkflow<number>('a', { values: 'json' });
});

test('the functions among the options still get their parameters typed', () => {
  defineTask<number>('a', { defaults: (priority) => ({ priority }) });
  defineTask('a', { migrate: (payload, from) => (from === 1 ? [payload] : payload) });
  const wrapped: typeof defineTask = (type, options) => defineTask(type, { version: 2, ...options });
  expectTypeOf(wrapped('a', { values: 'exact' })).toEqualTypeOf<TaskType>();
  const wrappedActor: typeof defineActor = (type, definition) => defineActor(type, definition);
  const wrappedDeclaration: typeof declareActor = (type, declaration) => declareActor(type, declaration);
  expectTypeOf([wrappedActor, wrappedDeclaration]).toBeArray();
  for (const values of ['exact', undefined] as const)
    defineActor('a', {
      values,
      state: (name) => ({ name }),
      methods: { read: ({ state }) => expectTypeOf(state.name).toBeString() },
    });
  defineActor('a', {
    state: (name) => ({ name }),
    version: 2,
    migrate: (_, from) => ({ name: from.toFixed() }),
    methods: { read: ({ state }) => expectTypeOf(state.name).toBeString() },
  });
});

test('an actor has exact values, unless it asks for JSON', () => {
  const define = (fleet: Fleet) => {
    const strict = defineActor('a', {
      state: (name) => ({ name }),
      methods: { read: async ({ state, step }) => (await step(state.name, () => new Set([1]))).add(2) },
    });
    const methods = { read: () => new Date(0) };
    const json = defineActor('a', { values: 'json', state: () => ({}), methods });
    const declared = declareActor('a', { state: () => ({}), methods: { read: {} } });
    declared.handle({ read: ({ step }): Promise<Date> => step('a', methods.read) });
    expectTypeOf(fleet.actor(strict, 'one').call('read')).resolves.toEqualTypeOf<Set<number>>();
    expectTypeOf(fleet.actor(json, 'one').call('read')).resolves.toBeString();
  };
  expectTypeOf(define).toBeFunction();
});

test('the values of an actor are inferred through a wrapper, and must agree with explicit type arguments', () => {
  const logged =
    <A extends unknown[], R>(f: (...a: A) => R) =>
    (...a: A): R =>
      f(...a);
  const [state, methods] = [() => ({}), { read: () => new Date(0) }];
  type Methods = typeof methods;
  const define = (fleet: Fleet) => {
    const wrapped = logged(defineActor)('a', { state, methods });
    const exact = defineActor<object, Methods>('a', { state, methods });
    const json = defineActor<object, Methods, 'json'>('a', { values: 'json', state, methods });
    expectTypeOf(fleet.actor(wrapped, 'one').call('read')).resolves.toEqualTypeOf<Date>();
    expectTypeOf(fleet.actor(exact, 'one').call('read')).resolves.toEqualTypeOf<Date>();
    expectTypeOf(fleet.actor(json, 'one').call('read')).resolves.toBeString();
    // @ts-expect-error Its results would be typed as exact.
    defineActor<object, Methods>('a', { values: 'json', state, methods });
    // @ts-expect-error Its results would be typed as exact.
    declareActor<object, Record<string, never>>('a', { values: 'json', state, methods: {} });
    // @ts-expect-error The option is misspelt.
    defineActor('a', { strcit: true, state, methods });
    // @ts-expect-error It must be true.
    defineActor('a', { strict: false, state, methods });
  };
  expectTypeOf(define).toBeFunction();
});

test('a plain task has no steps, and none of their options', () => {
  // @ts-expect-error It has no steps.
  defineTask('a').handle((_, { step }) => step);
  defineTask('a').handle((_, { save }) => expectTypeOf(save).toBeFunction());
  // @ts-expect-error It has no waits to cancel.
  expectTypeOf(() => defineTask('a', { cleanupMs: 1 })).toBeFunction();
});

test('exact values keep the types of Temporal, with or without a polyfill', () => {
  interface Instant {
    readonly [Symbol.toStringTag]: 'Temporal.Instant';
    toJSON(): string;
  }
  expectTypeOf<Exact<{ at?: Instant[] }>>().toEqualTypeOf<{ at?: Instant[] }>();
  expectTypeOf<Exact<Map<string, Instant | null>>>().toEqualTypeOf<Map<string, Instant | null>>();
  const define = (temporal: TemporalNamespace, at: Instant, fleet: Fleet) => {
    defineWorkflow('a', { values: 'json' }).handle((_, { step }): Promise<string> => step('a', () => at));
    defineWorkflow<number>('a', { temporal }).handle((_, { step }): Promise<Instant> => step('a', () => at));
    defineWorkflow('a').handle((_, { step }): Promise<Instant> => step('a', () => at), {
      onFailure: (_, { step }): Promise<Instant> => step('a', () => at),
    });
    const actor = defineActor('a', {
      state: () => ({ at }),
      methods: { read: ({ state, step }) => step('a', () => state.at) },
    });
    actor.handle({ onFailure: (_, { step }): Promise<Instant> => step('a', () => at) });
    return fleet.actor(actor, 'one').call('read');
  };
  expectTypeOf(define).returns.resolves.toEqualTypeOf<Instant>();
});

test('an exact array with fields is still an array', () => {
  interface Row {
    at: Date;
  }
  type Rows = Exact<Row[] & { count: number }>;
  expectTypeOf<Rows['count']>().toBeNumber();
  expectTypeOf((rows: Rows) => rows.map(({ at }) => at)).returns.toEqualTypeOf<Date[]>();
  expectTypeOf<Exact<[Row, 1]>>().toEqualTypeOf<[{ at: Date }, 1]>();
  expectTypeOf<Exact<RegExpExecArray>['index']>().toBeNumber();
});
