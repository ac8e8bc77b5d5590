/** Declares a type of actors without the code of its methods, which an agent adds. */
import { invalidField } from '../domain/base/errors.ts';
import type { HandleOptions } from '../sdk/definition/on-failure.ts';
import { given, isRecord } from '../domain/base/fields.ts';
import { schemaCheck } from '../sdk/steps/library.ts';
import { received } from '../values/standard-schema.ts';
import { checkNames } from '../wire/validation/unknown-name.ts';
import type {
  ActorDeclaration,
  ActorHandler,
  DeclaredActor,
  DeclaredMethods,
  ImplementedMethods,
  MethodDeclaration,
  MethodDeclarations,
} from './declaration-types.ts';
import { actorTypeOf, defineActor } from './define.ts';
import type { ActorType, ActorValues, AnyCaller, HeardEvent } from './types.ts';
import type { ValuesOption } from '../values/codec.ts';
import type { IndexFields } from '../sdk/definition/indexing.ts';

// The built package loads this file when a program first needs either function.
export { defineActor };

type Defined = ActorType<object, object>;
type Method = (context: unknown, argument: unknown) => unknown;

/**
 * Like `defineActor`, but `methods` has only the schemas of each method. Clients import the declaration, and an agent passes the
 * implementation to its `handle`. Throws `INVALID`.
 *
 * ```ts
 * const counter = declareActor('counter', { state: () => ({ n: 0 }), methods: { add: { argument: z.number() } } });
 * const handler = counter.handle({ add: ({ state }, amount) => (state.n += amount) });
 * ```
 */
export function declareActor<
  State extends object,
  Declared extends MethodDeclarations,
  Values extends ValuesOption = undefined,
  Caller = AnyCaller,
  Event = unknown,
  Fields extends IndexFields = IndexFields,
>(
  type: string,
  declaration: ActorDeclaration<State, Declared, Values, Caller, Event, Fields>,
): DeclaredActor<
  State,
  DeclaredMethods<Declared, ActorValues<Values>>,
  ImplementedMethods<State, Declared, ActorValues<Values>, Caller, Event>,
  HeardEvent<Event, ActorValues<Values>>,
  Fields
> {
  const declared = Object.entries(methodsIn(declaration));
  const schemas = given(Object.fromEntries(declared.map(([name, { argument }]) => [name, argument])));
  const definedWith = (methodOf: (name: string, method: MethodDeclaration) => Method): Defined => {
    const methods = Object.fromEntries(declared.map(([name, method]) => [name, methodOf(name, method)]));
    return actorTypeOf(type, {
      ...(declaration as ActorDeclaration<unknown, unknown, ValuesOption, unknown>),
      methods,
      schemas,
    });
  };
  const handle = (methods: unknown, options?: HandleOptions): ActorHandler<object, object> => {
    const actor = definedWith((name, method) => implementationOf(methods, name, method));
    return { ...actor.handle(options), actor };
  };
  // A client needs only the names of the methods. Only `fakeActor`, given the declaration itself, could run these.
  const withoutCode = definedWith((name) => () => {
    throw invalidField(`methods.${name}`, `is only declared: use what handle(methods) of ${type} returns`);
  });
  return { ...withoutCode, handle } as never;
}

/** Throws `INVALID`. `defineActor` checks the other options. */
function methodsIn(declaration: unknown): MethodDeclarations {
  const { methods, schemas } = isRecord(declaration) ? declaration : {};
  const example = '{ argument: z.string(), result: z.number() }';
  if (!isRecord(methods)) throw invalidField('methods', `must be an object such as { add: ${example} }`);
  if (schemas !== undefined) throw invalidField('schemas', 'is unknown: give each method its argument');
  for (const [name, method] of Object.entries(methods)) {
    if (!isRecord(method) || '~standard' in method)
      throw invalidField(`methods.${name}`, `must be an object such as ${example}; its code goes to handle`);
    checkNames<MethodDeclaration>(method, { argument: schemaCheck, result: schemaCheck }, `methods.${name}`);
  }
  return methods as MethodDeclarations;
}

/** The function of this name, bound to its object, with the check of its result. Throws `INVALID`. */
function implementationOf(methods: unknown, name: string, { result }: MethodDeclaration): Method {
  if (typeof methods !== 'object' || methods === null)
    throw invalidField('methods', 'must be an object with a function for each declared method');
  const method: unknown = Reflect.get(methods, name);
  if (typeof method !== 'function' || method.length > 2 || method === Reflect.get(Object.prototype, name))
    throw invalidField(`methods.${name}`, 'must be a function of a context and at most one argument');
  const bound = (method as Method).bind(methods);
  if (result === undefined) return bound;
  return async (context, argument) => await received(result, await bound(context, argument), 'result');
}
