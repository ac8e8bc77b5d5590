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
  type ActorType,
  type Exact,
  type ExactTaskType,
  type Fleet,
  type TaskType,
  type TaskTypeOptions,
} from '../../src/index.ts';
import type { TemporalNamespace } from '../../src/values/temporal-classes.ts';

test('a page gets JSON from an actor with exact values', () => {
  const auction = defineActor('auction', {
    values: 'exact',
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
  expectTypeOf(workflow<number>({})).toEqualTypeOf<ExactTaskType<number>>();

  const actor = <S extends object, M extends ActorMethods<S>>(
    definition: ActorDefinition<S, M>,
  ): ActorType<S, M> => defineActor<S, M>('a', definition);
  const inferredActor = <S extends object, M extends ActorMethods<S>>(
    definition: ActorDefinition<S, M>,
  ): ActorType<S, M> => defineActor('a', definition);
  expectTypeOf(actor).toEqualTypeOf(inferredActor);
  // @ts-expect-error Its steps would be typed as JSON.
  defineTask<number>('a', { values: 'exact' });
});

test('the functions among the options still get their parameters typed', () => {
  defineTask<number>('a', { defaults: (priority) => ({ priority }) });
  defineTask('a', { migrate: (payload, from) => (from === 1 ? [payload] : payload) });
  const wrapped: typeof defineTask = (type, options) => defineTask(type, { version: 2, ...options });
  expectTypeOf(wrapped('a', { values: 'exact' })).toEqualTypeOf<ExactTaskType>();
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

test('a strict actor has exact values, unless it asks for JSON', () => {
  const define = (fleet: Fleet) => {
    const strict = defineActor('a', {
      strict: true,
      state: (name) => ({ name }),
      methods: { read: async ({ state, step }) => (await step(state.name, () => new Set([1]))).add(2) },
    });
    const methods = { read: () => new Date(0) };
    const json = defineActor('a', { strict: true, values: 'json', state: () => ({}), methods });
    const lenient = defineActor('a', { strict: false, state: () => ({}), methods });
    const declared = declareActor('a', { strict: true, state: () => ({}), methods: { read: {} } });
    declared.handle({ read: ({ step }): Promise<Date> => step('a', methods.read) });
    expectTypeOf(fleet.actor(strict, 'one').call('read')).resolves.toEqualTypeOf<Set<number>>();
    expectTypeOf(fleet.actor(json, 'one').call('read')).resolves.toBeString();
    expectTypeOf(fleet.actor(lenient, 'one').call('read')).resolves.toBeString();
  };
  expectTypeOf(define).toBeFunction();
});

test('strict decides the values through a wrapper, and must agree with explicit type arguments', () => {
  const logged =
    <A extends unknown[], R>(f: (...a: A) => R) =>
    (...a: A): R =>
      f(...a);
  const [state, methods] = [() => ({}), { read: () => new Date(0) }];
  type Methods = typeof methods;
  const define = (fleet: Fleet, strict: boolean) => {
    const wrapped = logged(defineActor)('a', { strict: true, state, methods });
    const exact = defineActor<object, Methods, 'exact'>('a', { strict: true, state, methods });
    const json = defineActor<object, Methods, 'json'>('a', { strict: true, values: 'json', state, methods });
    const lenient = defineActor<object, Methods>('a', { strict: false, state, methods });
    const open = defineActor('a', { strict, state, methods });
    expectTypeOf(fleet.actor(wrapped, 'one').call('read')).resolves.toEqualTypeOf<Date>();
    expectTypeOf(fleet.actor(exact, 'one').call('read')).resolves.toEqualTypeOf<Date>();
    for (const each of [json, lenient, open])
      expectTypeOf(fleet.actor(each, 'one').call('read')).resolves.toBeString();
    // @ts-expect-error Its results would be typed as JSON.
    defineActor<object, Methods>('a', { strict: true, state, methods });
    // @ts-expect-error Its results would be typed as JSON.
    declareActor<object, Record<string, never>>('a', { strict: true, state, methods: {} });
    // @ts-expect-error The option is misspelt.
    defineActor('a', { strcit: true, state, methods });
    // @ts-expect-error It must be a boolean.
    defineActor('a', { strict: 'yes', state, methods });
  };
  expectTypeOf(define).toBeFunction();
});

test('the option temporal keeps the types of its classes', () => {
  interface Instant {
    readonly [Symbol.toStringTag]: 'Temporal.Instant';
    toJSON(): string;
  }
  expectTypeOf<Exact<{ at?: Instant[] }>>().toEqualTypeOf<{ at?: string[] }>();
  expectTypeOf<Exact<Map<string, Instant | null>, true>>().toEqualTypeOf<Map<string, Instant | null>>();
  const define = (temporal: TemporalNamespace, at: Instant, fleet: Fleet) => {
    defineWorkflow('a').handle(async (_, { step }) => expectTypeOf(await step('a', () => at)).toBeString());
    defineWorkflow('a', { temporal }).handle((_, { step }): Promise<Instant> => step('a', () => at), {
      onFailure: (_, { step }): Promise<Instant> => step('a', () => at),
    });
    const actor = defineActor('a', {
      values: 'exact',
      temporal,
      state: () => ({ at }),
      methods: { read: ({ state, step }) => step('a', () => state.at) },
    });
    actor.handle({ onFailure: (_, { step }): Promise<Instant> => step('a', () => at) });
    // @ts-expect-error Its steps would be typed with strings.
    defineWorkflow<number>('a', { temporal });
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
