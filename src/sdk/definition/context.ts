/**
 * What a type reaches through its handler's context. Clients load types, and none of the agent's code. The agent may also belong to another
 * copy of this package.
 */
import type { AttemptAccess } from '../../runtime/agent/attempts/handler-context.ts';
import { contextKey } from '../../lib/context-key.ts';
import type { PackedValue } from '../../values/codec.ts';
import type { KeptDefaults } from '../../values/kept-defaults.ts';
import type { StandardSchema } from '../../values/standard-schema.ts';
import type { Definition, StepRules } from './definition.ts';
import type { Handler } from '../tasks/handler.ts';
import type { Binding } from './binding.ts';

export interface TypeWarnings {
  /** Never settles if the task must wait for corrected code. */
  ofSuccessor(
    context: object,
    schema: StandardSchema,
    payloads: Record<'current' | 'given' | 'next', unknown>,
  ): Promise<void>;
  /** Returns whether it has warned. */
  ofChildResult(context: object, type: string, result: unknown): boolean;
}

/** The options that replace those of a type, for a task that has begun with the other `values`. */
export type KeptValues = Pick<StepRules, 'temporal'> & { readonly values: 'exact' | undefined };

/** What the SDK adds to the runtime's `AttemptAccess`. */
export interface StepsAccess {
  /** The binding under which the agent runs the task. */
  readonly listed: Binding;
  /** `context` is the one that the handler gets, which a wrapper may have copied. */
  follow(rules: StepRules, context: object): void;
  /** Like `follow`, for a plain task. Returns the context for its function, in which steps and waits are refused. */
  followPlain<Context extends object>(definition: Definition, context: Context): Context;
  /** Returns the attempt's `Journal`. The first call creates it. */
  journal(): unknown;
  /** Returns the journal's `LibraryJournal`. The agent makes it, because it uses state that the journal's modules keep. */
  libraryJournal(): unknown;
  /** Whether a step or wait of this name has begun in this attempt. */
  hasBegun(name: string): boolean;
  /** Undefined if the task gets the `values` of these rules. */
  keptValues(rules: StepRules): KeptValues | undefined;
  /** What the payload's schema fills in. */
  payloadDefaults(rules: StepRules): KeptDefaults;
  /** Ends the attempt, and lets the task wait for other code. Never settles. */
  diverge(error: Error): Promise<never>;
  /** Ends the attempt, and fails the task with `INVALID` for this field, whatever retries it has. Never settles. */
  refuse(field: string, message: string): Promise<never>;
  /** Calls the function of a workflow. `task` must be its own copy. */
  runWorkflow(run: Handler, ...args: Parameters<Handler>): unknown;
  readonly warnings: TypeWarnings;
  /** For a source, or a message that it has refused: runs the task with this `SourceDefinition`. */
  readonly runSource?: ((source: never) => Promise<void>) | undefined;
}

export type ContextAccess = Partial<Omit<AttemptAccess, 'steps'>> & { readonly steps?: Partial<StepsAccess> };

/** A context that was built by hand has none of the members, and that of `fakeContext` has few. */
export function accessOf(context: object): ContextAccess {
  return (context as { readonly [contextKey]?: ContextAccess })[contextKey] ?? {};
}

/** Makes the steps and waits of this context follow the rules from now on. */
export function followRules(context: object, rules: StepRules): void {
  accessOf(context).steps?.follow?.(rules, context);
}

/** Call when a strict handler has ended. One that has begun nothing has no journal yet, and only that knows what it has left out. */
export function requireJournal(context: object): void {
  accessOf(context).steps?.journal?.();
}

/** The marks describe the payload that was sent, and not one that a wrapper has put in its place. */
export function packedPayloadOf(payload: unknown, { sent }: ContextAccess): PackedValue {
  return sent !== undefined && sent.json === payload ? sent : { json: payload };
}
