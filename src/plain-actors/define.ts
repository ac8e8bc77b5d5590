/** Makes a task type of a state and its methods. */
import { isXStateType } from '../domain/base/actor-tasks.ts';
import { hookCodeOf, type HandleOptions } from '../sdk/tasks/on-failure.ts';
import { invalidField } from '../domain/base/errors.ts';
import { given, isRecord } from '../domain/base/fields.ts';
import { NAME_LENGTH_MAX } from '../domain/base/workflow-bounds.ts';
import { FIRST_VERSION } from '../domain/versions/versions.ts';
import { checkInstances } from '../sdk/fleet/check-instances.ts';
import type { FleetSession } from '../sdk/fleet/session.ts';
import { checkKey, type MachineCheck } from '../sdk/fleet/statecharts.ts';
import { callback, flag, positiveNumber } from '../sdk/options/option-values.ts';
import { checkStepDefaults, replayChecks, schemaCheck } from '../sdk/steps/library.ts';
import { listItem, withActorCode } from '../sdk/tasks/handler-version.ts';
import type { Handler } from '../sdk/tasks/handler.ts';
import { actorKey, callCheckKey, type CallCheck, type NamedTaskHandle } from '../sdk/tasks/named.ts';
import { intervalCheck } from '../sdk/tasks/reminders.ts';
import { defineTask } from '../sdk/tasks/task-type.ts';
import { checkNames } from '../wire/validation/unknown-name.ts';
import { actorLoader } from './check.ts';
import { actorCodeKey, boundMethod, codecOwnerOf, type ActorCode } from './code.ts';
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
  WithStrict,
} from './types.ts';
import { actorDefaults } from '../wire/messages/calls.ts';
import { classesCheck, classesIn } from '../values/errors/error-class.ts';
import {
  codecFor,
  isExact,
  markingKey,
  temporalCheck,
  valuesCheck,
  type HasTemporal,
  type TemporalOption,
  type Marking,
  type ValuesOption,
  type WithOpenValues,
} from '../values/codec.ts';
import { withWorkflowDefaults } from '../sdk/options/step-defaults.ts';

type AnyDefinition = ActorDefinition<unknown, unknown, ValuesOption, unknown, unknown, TemporalOption>;

const marking: Marking = {
  eventMarks: (message) => codecFor('actor', 'message').marksOf(message, 'message'),
  checkPayload: (json) => Promise.resolve(json),
};

/**
 * Defines a type of actors: objects that have a name, a durable state and methods. The calls to one name run one at a time, in order, and
 * each changes the state exactly once. A throw rejects only its own call. Give a new type `strict: true`. Throws `INVALID`.
 */
export function defineActor<
  State extends object,
  Methods extends object,
  Values extends ValuesOption = undefined,
  Caller = AnyCaller,
  Event = unknown,
  Temporal extends TemporalOption = undefined,
  Strict extends boolean = false,
>(
  type: string,
  // As the constraint of `Methods`, this would give them their context before the compiler has inferred `State` from `(name) => …`.
  definition: WithOpenValues<
    WithStrict<ActorDefinition<State, Methods, Values, Caller, Event, Temporal>, Strict, Values>,
    Values
  > & {
    readonly methods: ActorMethods<
      NoInfer<State>,
      ActorValues<Values, Strict>,
      NoInfer<Caller>,
      NoInfer<Event>,
      HasTemporal<Temporal>
    >;
  },
): ActorType<
  State,
  [ActorValues<Values, Strict>] extends ['exact'] ? ExactMethods<Methods, HasTemporal<Temporal>> : Methods,
  HeardEvent<Event, ActorValues<Values, Strict>, HasTemporal<Temporal>>
> {
  return actorTypeOf(type, definition) as never;
}

/** `defineActor` without its types. Throws `INVALID`. */
export function actorTypeOf(type: string, options: AnyDefinition): ActorType<object, object> {
  const definition =
    isRecord(options) && options['strict'] === true ? withWorkflowDefaults(options) : options;
  const code = codeOf(definition);
  const { version, values, temporal } = code;
  const handler: Handler = (task, context) => runActor(code, task, context);
  const check: MachineCheck = (session, options) =>
    checkInstances(session, [[type, actorLoader(code)]], options, { readsMessages: true });
  const checkCall: CallCheck = (message) => {
    const { json: data, marks } = codecFor(codecOwnerOf(code), 'message').write(message, 'message');
    return boundMethod(code, isExact(code) ? { data, exactMarks: marks } : { data, marks });
  };
  return {
    ...defineTask(type, {
      version,
      values,
      temporal,
      defaults: { ...actorDefaults, ...given(definition.defaults ?? {}) },
    }),
    handle: (options?: HandleOptions) =>
      listItem(
        type,
        withActorCode(type, handler, {
          version,
          check,
          defaults: definition.defaults,
          ...hookCodeOf(options, code),
        }),
        version,
      ),
    [actorKey]: (named: NamedTaskHandle, session: FleetSession) => handleOf(code, named, session),
    [actorCodeKey]: code,
    [callCheckKey]: checkCall,
    [checkKey]: check,
    [markingKey]: marking,
  } as never;
}

/** Throws `INVALID`. */
function codeOf(definition: AnyDefinition): ActorCode {
  checkNames<ActorDefinition<unknown, unknown>>(definition, {
    strict: flag,
    state: true,
    methods: true,
    schemas: true,
    caller: schemaCheck,
    keepCaller: flag,
    events: schemaCheck,
    version: positiveNumber,
    migrate: callback,
    idleMs: intervalCheck,
    defaults: (value: unknown) => (isRecord(value) ? null : 'must be an object of task options'),
    errors: classesCheck,
    values: valuesCheck,
    temporal: temporalCheck(definition),
    steps: true,
    ...replayChecks,
  });
  checkStepDefaults(definition.steps);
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
    errors: classesIn(errors, 'type'),
    steps: steps && { ...steps },
    values: definition.values === 'exact' ? 'exact' : undefined,
    temporal: definition.temporal,
    replay: definition.replay,
    changed: [...(definition.changed ?? [])],
  } as ActorCode;
}
