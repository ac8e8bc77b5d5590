/** What a type is, as a value that anybody can read before user code runs. */
import { isRecord } from '../../domain/base/fields.ts';
import type { AnnouncedSource } from '../../domain/base/source.ts';
import { FIRST_VERSION } from '../../domain/versions/versions.ts';
import type { Marking, TemporalOption } from '../../values/codec.ts';
import type { StandardSchema } from '../../values/standard-schema.ts';
import type { ErrorClass, StepDefaults } from '../steps/steps.ts';
import type { AnswerSchemas } from '../tasks/answers.ts';
import type { TaskApproval, TaskDefaults } from '../tasks/task.ts';
import { definitionKey } from './keys.ts';
import { defaultOptionsOf } from './options.ts';
import type { TypeKind } from '../../domain/types/announced-type.ts';
import { VERSION } from '../version.ts';
import type { IndexFunctions } from './indexing.ts';

/** How the open tasks of a type meet changed code. */
export interface ChangedCodeOptions {
  readonly replay?: 'strict' | 'lenient' | undefined;
  readonly changed?: readonly string[] | undefined;
}

/** The part of a definition that steps and waits follow. */
export interface StepRules extends ChangedCodeOptions {
  readonly steps?: StepDefaults | undefined;
  /** The type's expected errors. */
  readonly errors?: readonly ErrorClass[];
  readonly cleanupMs?: number | undefined;
  readonly cleanup?: false | undefined;
  /** They are those of the handler of `*`, which the agent does not announce. */
  readonly isUnannounced?: true;
  readonly values?: 'exact' | undefined;
  readonly temporal?: TemporalOption;
  readonly payload?: StandardSchema | null;
  /** The default schema of `receive`. */
  readonly messages?: StandardSchema | null;
  readonly answers?: AnswerSchemas | undefined;
  /** What the keys of its steps begin with. Default: `keyIdOf` the task. */
  readonly keyPrefix?: string;
}

/** Those of a bare handler. */
export const untypedRules: StepRules = { ...defaultOptionsOf('handler') };
export const anyTypeRules: StepRules = { ...untypedRules, isUnannounced: true };

/** Methods, so that a function may declare the type of the payloads that it expects. */
export interface PayloadFunctions<Payload = unknown> {
  migrate(payload: unknown, fromVersion: number | null): unknown;
  defaults(payload: Payload): TaskDefaults;
  approval(payload: Payload): TaskApproval | null | Promise<TaskApproval | null>;
}

/** `kind`, `values` and `temporal` choose its codec: see `codecFor`. */
export interface Definition extends Omit<StepRules, 'keyPrefix'> {
  readonly kind: TypeKind;
  readonly type: string;
  /** The release of the copy of this package that has made it. */
  readonly release: string;
  /** A machine may have version 0, which placement treats as the first. */
  readonly version: number;
  readonly payload: StandardSchema | null;
  readonly result: StandardSchema | null;
  readonly messages: StandardSchema | null;
  /** For a plain task or an actor that has exact values by default: its submit does not ask for an agent that reads marks. */
  readonly goesToAnyAgent?: boolean | undefined;
  /** Of the events that a machine takes, or that an actor emits. */
  readonly events?: StandardSchema | null | undefined;
  /** Converts an older payload. */
  readonly migrate?: PayloadFunctions['migrate'] | undefined;
  readonly defaults?: TaskDefaults | PayloadFunctions['defaults'] | undefined;
  readonly approval?: TaskApproval | PayloadFunctions['approval'] | undefined;
  /** For a workflow. The drivers of actors and machines have their own. */
  readonly index?: IndexFunctions<never> | undefined;
  /** As `optionsOf` has returned them. */
  readonly options?: object;
  /** For an actor: the schema of each method's argument, or null if it has none. */
  readonly methods?: ReadonlyMap<string, StandardSchema | null>;
  /** For an actor: rejects with `INVALID` if the message names no method, or if the method's schema refuses its argument. */
  readonly checkCall?: (message: unknown) => Promise<unknown>;
  /** For an actor or a machine. */
  readonly marking?: Marking;
  /** For a machine, and the tasks of its promises and callbacks: tells apart different code that has one version. */
  readonly digest?: string;
  /** For a source, and the tasks of its refused messages. */
  readonly source?: AnnouncedSource;
}

/** A definition of the first version that takes any value, with `fields` in place of those defaults. */
export function newDefinition<Fields extends Partial<Definition>>(
  kind: TypeKind,
  type: string,
  fields?: Fields,
): Definition & Fields {
  const open = {
    kind,
    type,
    release: VERSION,
    version: FIRST_VERSION,
    payload: null,
    result: null,
    messages: null,
  };
  return { ...open, ...fields } as Definition & Fields;
}

/** The definition of a type, or of a task or an address that was made with one. Undefined for any other value. */
export function definitionOf(value: unknown): Definition | undefined {
  return isRecord(value) ? (value as { readonly [definitionKey]?: Definition })[definitionKey] : undefined;
}

/** Whether its tasks continue from a stored state, which newer code migrates. */
export function hasInstances({ kind }: Definition): boolean {
  return kind === 'actor' || kind === 'machine';
}
