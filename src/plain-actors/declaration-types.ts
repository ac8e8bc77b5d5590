/** The public types of an actor that is declared apart from its methods. */
import type { StandardSchema } from '../values/standard-schema.ts';
import type { ActorDefinition, ActorMethods, ActorType, AnyCaller, ExactMethods } from './types.ts';
import type { ValuesOption } from '../values/codec.ts';
import type { HandleOptions } from '../sdk/definition/on-failure.ts';
import type { TaskHandler } from '../sdk/definition/binding.ts';
import type { IndexFields } from '../sdk/definition/indexing.ts';

export interface MethodDeclaration {
  /** Schema of the argument. Callers pass its input, and the method gets its output. Default: any value, typed `unknown`. */
  readonly argument?: StandardSchema | undefined;
  /** Schema of the result. The method returns its input, and callers get its output. A mismatch rejects the call, as a throw does. Default: any value, typed `unknown`. */
  readonly result?: StandardSchema | undefined;
}

export type MethodDeclarations = Readonly<Record<string, MethodDeclaration>>;

export interface ActorDeclaration<
  State,
  Declared,
  Values extends ValuesOption = ValuesOption,
  Caller = AnyCaller,
  Event = unknown,
  Fields = IndexFields,
> extends Omit<ActorDefinition<State, unknown, Values, Caller, Event, Fields>, 'methods' | 'schemas'> {
  /** The schemas of each method, such as `{ add: { argument: z.string(), result: z.number() }, clear: {} }`. */
  readonly methods: Declared;
}

type SidesOf<Method, Part extends keyof MethodDeclaration> =
  Method extends Readonly<Record<Part, StandardSchema<infer Input, infer Output>>>
    ? { input: Input; output: Output }
    : { input: unknown; output: unknown };

type CalledMethods<Declared> = {
  readonly [Name in keyof Declared]: (
    context: never,
    argument: SidesOf<Declared[Name], 'argument'>['input'],
  ) => SidesOf<Declared[Name], 'result'>['output'];
};

/** The methods as their callers see them. */
export type DeclaredMethods<Declared, Values> = [Values] extends ['exact']
  ? ExactMethods<CalledMethods<Declared>>
  : CalledMethods<Declared>;

/** The methods as an agent gives them. */
export type ImplementedMethods<State, Declared, Values, Caller, Event> = {
  readonly [Name in keyof Declared]: (
    context: Parameters<ActorMethods<State, Values, Caller, Event>[string]>[0],
    argument: SidesOf<Declared[Name], 'argument'>['output'],
  ) => SidesOf<Declared[Name], 'result'>['input'] | Promise<SidesOf<Declared[Name], 'result'>['input']>;
};

/** What `declareActor` returns. */
export interface DeclaredActor<
  State = unknown,
  Methods = unknown,
  Implemented = never,
  Event = unknown,
  Fields = IndexFields,
> extends Omit<ActorType<State, Methods, Event, Fields>, 'handle'> {
  /**
   * Builds the handler that runs the actors, for the `tasks` option of `joinFleet` or for `fakeActor`. `methods` is an object, or an instance
   * of a class, with a function for each declared method. Its other members cannot be called. Throws `INVALID`.
   */
  handle(methods: Implemented, options?: HandleOptions): ActorHandler<State, Methods, Event>;
}

/** The handler of a declared actor. */
export interface ActorHandler<State = unknown, Methods = unknown, Event = unknown> extends TaskHandler {
  /** The declaration together with these methods, as `defineActor` would return it. */
  readonly actor: ActorType<State, Methods, Event>;
}
