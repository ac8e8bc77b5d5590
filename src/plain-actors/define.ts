/** Makes a task type of a state and its methods. */
import { isXStateType } from '../domain/base/actor-tasks.ts';
import { type HandleOptions, hookOf } from '../sdk/definition/on-failure.ts';
import { invalidField } from '../domain/base/errors.ts';
import { isRecord } from '../domain/base/fields.ts';
import { NAME_LENGTH_MAX } from '../domain/base/workflow-bounds.ts';
import { FIRST_VERSION } from '../domain/versions/versions.ts';
import type { InstanceCheckOptions } from '../sdk/fleet/statecharts.ts';
import { checkInstances } from '../sdk/fleet/check-instances.ts';
import type { FleetSession } from '../sdk/fleet/session.ts';
import { schemaCheck } from '../sdk/steps/library.ts';
import type { Handler } from '../sdk/tasks/handler.ts';
import type { NamedTaskHandle } from '../sdk/tasks/named.ts';
import { checkNames } from '../wire/validation/unknown-name.ts';
import { actorLoader } from './check.ts';
import { boundMethod, codecOwnerOf, type ActorCode } from './code.ts';
import { runActor } from './driver.ts';
import { handleOf } from './handle.ts';
import type {
  ActorDefinition,
  ActorMethods,
  ActorType,
  ActorValues,
  AnyCaller,
  ExactMethods,
  HeardEvent,
} from './types.ts';
import { classesIn } from '../values/errors/error-class.ts';
import { codecFor, isExact, type Marking, type ValuesOption, type WithOpenValues } from '../values/codec.ts';
import { listItem } from '../sdk/definition/binding.ts';
import { newDefinition } from '../sdk/definition/definition.ts';
import { optionsOf } from '../sdk/definition/options.ts';
import { bind } from '../sdk/definition/run-attempt.ts';
import { typeFrom } from '../sdk/definition/task.ts';
import type { IndexFields } from '../sdk/definition/indexing.ts';

type AnyDefinition = ActorDefinition<unknown, unknown, ValuesOption, unknown>;

const marking: Marking = {
  eventMarks: (message) => codecFor('actor', 'message').marksOf(message, 'message'),
  checkPayload: (json) => Promise.resolve(json),
};

/**
 * Defines a type of actors: objects that have a name, a durable state and methods. The calls to one name run one at a time, in order, and
 * each changes the state exactly once. A throw rejects only its own call. Throws `INVALID`.
 *
 * ```ts
 * const account = defineActor('account', {
 *   state: () => ({ balance: 0 }),
 *   methods: { deposit: ({ state }, amount: number) => (state.balance += amount) },
 * });
 * ```
 */
export function defineActor<
  State extends object,
  Methods extends object,
  Values extends ValuesOption = undefined,
  Caller = AnyCaller,
  Event = unknown,
  Fields extends IndexFields = IndexFields,
>(
  type: string,
  // As the constraint of `Methods`, this would give them their context before the compiler has inferred `State` from `(name) => …`.
  definition: WithOpenValues<ActorDefinition<State, Methods, Values, Caller, Event, Fields>, Values> & {
    readonly methods: ActorMethods<NoInfer<State>, ActorValues<Values>, NoInfer<Caller>, NoInfer<Event>>;
  },
): ActorType<
  State,
  [ActorValues<Values>] extends ['exact'] ? ExactMethods<Methods> : Methods,
  HeardEvent<Event, ActorValues<Values>>,
  Fields
> {
  return actorTypeOf(type, definition as AnyDefinition) as never;
}

/** `defineActor` without its types. Throws `INVALID`. */
export function actorTypeOf(type: string, own: AnyDefinition): ActorType<object, object> {
  const options = optionsOf<'actor', AnyDefinition>('actor', type, own);
  const code = codeOf(options);
  const { version, values, temporal, events, replay, changed, errors } = code;
  const definition = newDefinition('actor', type, {
    version,
    values,
    temporal,
    events,
    replay,
    changed,
    errors,
    goesToAnyAgent: own.values === undefined,
    options,
    defaults: options.defaults,
    methods: new Map(Array.from(code.methods.keys(), (name) => [name, code.schemas.get(name) ?? null])),
    marking,
    code,
    checkCall: (message) => {
      const { json: data, marks } = codecFor(codecOwnerOf(code), 'message').write(message, 'message');
      return boundMethod(code, isExact(code) ? { data, exactMarks: marks } : { data, marks });
    },
    checkInstances: (session: FleetSession, checkOptions: InstanceCheckOptions) =>
      checkInstances(session, [[type, actorLoader(code)]], checkOptions, { readsMessages: true }),
    actorHandle: (named: NamedTaskHandle, session: FleetSession): object =>
      handleOf(definition as never, code, named, session),
  });
  const driver: Handler = (task, context) => runActor(code, task, context);
  return typeFrom(definition, (handleOptions?: HandleOptions) =>
    listItem(bind(definition, driver, { hook: hookOf(handleOptions, definition) })),
  ) as never;
}

/** Throws `INVALID`. */
function codeOf(definition: AnyDefinition): ActorCode {
  const { state, methods, schemas = {}, version = FIRST_VERSION, migrate, errors, steps } = definition;
  if (typeof state !== 'function')
    throw invalidField('state', 'must be a function, such as () => ({ count: 0 })');
  if (!isRecord(methods)) throw invalidField('methods', 'must be an object of functions');
  for (const [name, method] of Object.entries(methods)) {
    if (typeof method !== 'function' || method.length > 2)
      throw invalidField(`methods.${name}`, 'must be a function of a context and at most one argument');
    if (name.length > NAME_LENGTH_MAX || isXStateType(name))
      throw invalidField(
        `methods.${name}`,
        `must have a name of at most ${NAME_LENGTH_MAX} characters that does not start with xstate.`,
      );
  }
  checkNames(schemas, Object.fromEntries(Object.keys(methods).map((name) => [name, schemaCheck])), 'schemas');
  // A method may use another as `this.deposit(context, amount)`.
  const bound = Object.entries(methods).map(
    ([name, method]) => [name, (method as () => unknown).bind(methods)] as const,
  );
  return {
    version,
    state,
    methods: new Map(bound),
    schemas: new Map(Object.entries(schemas)),
    caller: definition.caller,
    keepCaller: definition.keepCaller === true,
    events: definition.events,
    migrate,
    idleMs: definition.idleMs,
    index: definition.index,
    publish: definition.publish === true,
    errors: classesIn(errors, 'type'),
    steps: steps && { ...steps },
    values: definition.values === 'exact' ? 'exact' : undefined,
    temporal: definition.temporal,
    replay: definition.replay,
    changed: [...(definition.changed ?? [])],
  } as ActorCode;
}
