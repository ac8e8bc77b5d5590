/** What a task's type tells the steps of its handler. */
import type { StandardSchema } from '../../values/standard-schema.ts';
import type { AnswerSchemas } from '../tasks/answers.ts';
import type { ErrorClass, StepDefaults } from './steps.ts';
import { readPayload, type InputRules } from '../tasks/stored-input.ts';
import type { PackedValue, TemporalOption } from '../../values/codec.ts';

/** How the open tasks of a type meet changed code. */
export interface ChangedCodeOptions {
  readonly replay?: 'strict' | 'lenient' | undefined;
  readonly changed?: readonly string[] | undefined;
}

export interface Definition extends ChangedCodeOptions {
  readonly steps?: StepDefaults | undefined;
  /** The type's expected errors. */
  readonly errors?: readonly ErrorClass[];
  readonly cleanupMs?: number | undefined;
  /** The type has `cleanup: false`. */
  readonly needsNoCleanup?: boolean;
  readonly values?: 'exact' | undefined;
  readonly temporal?: TemporalOption;
  readonly hasPayloadSchema?: boolean;
  /** The default schema of `receive`. */
  readonly messages?: StandardSchema | undefined;
  /** What the keys of its steps begin with. Default: `keyIdOf` the task. */
  readonly keyPrefix?: string;
  readonly answers?: AnswerSchemas | undefined;
}

/** That of a plain function, and of a wrapper until the type's handler runs. */
export const untypedDefinition: Definition = {};

/** The same symbol in every copy of this package. */
export const definitionKey: unique symbol = Symbol.for('conclave.definition');

/** The member of a handler's context that returns its journal. The same symbol in every copy of this package. */
export const journalKey: unique symbol = Symbol.for('conclave.journal');

/** The same symbol in every copy of this package. */
export const warningsKey: unique symbol = Symbol.for('conclave.warnings');

export interface TypeWarnings {
  ofPayload(context: object, schema: StandardSchema, values: Record<'input' | 'output', unknown>): void;
  ofSuccessor(context: object, payloads: Record<'current' | 'given' | 'next', unknown>): void;
  /** Returns whether it has warned. */
  ofChildResult(context: object, type: string, result: unknown): boolean;
}

/** Undefined for a context that was built by hand. */
export function warningsIn(context: object): TypeWarnings | undefined {
  return (context as Partial<TakesDefinition>)[warningsKey];
}

/** The same symbol in every copy of this package. */
export const payloadKey: unique symbol = Symbol.for('conclave.takePayload');

/** The payload for a handler. A context that was built by hand knows neither its writer nor any records. */
export function payloadFor<Payload>(
  rules: InputRules<Payload>,
  sent: PackedValue,
  context: object,
): Promise<Payload> {
  return (
    (context as Partial<TakesDefinition>)[payloadKey]?.(rules, sent, context) ??
    readPayload(rules, sent, null)
  );
}

export interface TakesDefinition {
  readonly [payloadKey]: typeof payloadFor;
  readonly [warningsKey]: TypeWarnings;
  /** `context` is the one that the handler gets, which a wrapper may have copied. */
  readonly [definitionKey]: (definition: Definition, context?: object) => void;
}

/** Does nothing for a context that was built by hand. */
export function define(context: object, definition: Definition): void {
  (context as Partial<TakesDefinition>)[definitionKey]?.(definition, context);
}

/** Call when a strict handler has ended. One that has begun nothing has no journal yet, and only that knows what it has left out. */
export function requireJournal(context: object): void {
  (context as { readonly [journalKey]?: () => unknown })[journalKey]?.();
}

/** The checks of `ChangedCodeOptions`, for `checkNames`. */
export const replayChecks: Record<keyof ChangedCodeOptions, (value: unknown) => string | null> = {
  replay: (value) => (value === 'strict' || value === 'lenient' ? null : "must be 'strict' or 'lenient'"),
  changed: (names) =>
    Array.isArray(names) && names.every((name) => typeof name === 'string' && /[^*]/.test(name))
      ? null
      : "must be a list of names, such as ['audit', 'metric-*'], and none of them may be only *",
};
