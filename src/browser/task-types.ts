/**
 * What a page learns from `typeof` a task type or an actor's type. These types match by structure, because the declarations of
 * `conclave/browser` stand alone: a copy of the SDK's types would have other unique symbols, and need those of Node.
 */
import type { Stored } from '../values/stored.ts';

type Field<Holder, Name> = Name extends keyof Holder ? NonNullable<Holder[Name]> : unknown;

/** The input or output of a Standard Schema. */
type SideOf<Schema, Side = 'input'> =
  Field<Field<Schema, '~standard'>, 'types'> extends infer Types
    ? Side extends keyof Types
      ? Types[Side]
      : unknown
    : never;

export type MessageTo<Type> = SideOf<Field<Type, 'messages'>>;

/** A page has no schema to run, so it gets an answer as the task gave it. */
export type AnswerOf<Type, Message> = Stored<SideOf<Field<Field<Type, 'answers'>, Field<Message, 'type'>>>>;

export type MethodOf<Actor> = keyof Field<Actor, 'answers'> & string;

/** A page gets JSON, also from an actor with exact values. */
export type ResultOf<Actor, Method> = Stored<SideOf<Field<Field<Actor, 'answers'>, Method>, 'output'>>;

/** A page sends JSON, so a method gets a date only if its schema makes one of a string. */
type Sent<Argument> = Argument extends undefined ? undefined : Stored<Argument>;

export type CallParameters<Actor, Method, Options> =
  Extract<MessageTo<Actor>, { readonly type: Method }> extends infer Message
    ? Message extends { readonly argument: infer Argument }
      ? [argument: Sent<Argument>, options?: Options]
      : [argument?: Sent<Message[keyof Message & 'argument']>, options?: Options]
    : never;

/** An actor's type has one member under a symbol, which leads to the maker of its handles. */
type MakerOf<Actor> = Field<Actor[keyof Actor & symbol], 'actorHandle'>;

/** A token may grant only some fields of the state. */
export type StateOfActor<Actor> =
  MakerOf<Actor> extends (...all: never[]) => {
    state(): Promise<infer State>;
  }
    ? Partial<Stored<State>>
    : never;

/** A page gets an event as JSON. */
export type EventOfActor<Actor> =
  MakerOf<Actor> extends (...all: never[]) => {
    on(listener: (event: infer Event, id: string) => unknown): unknown;
  }
    ? Stored<Event>
    : never;
