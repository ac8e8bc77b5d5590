/**
 * What an agent announces of one of its handlers. It is plain JSON, and the same in every language. A field of `AnnouncedType` and its row
 * are the whole definition: the schema of a join, the ledger, snapshots and the view of `types` follow from them.
 */
import type { TaskOptionValues } from '../tasks/options.ts';

/** `handler` is a bare function, which has no definition. */
export const typeKinds = ['task', 'workflow', 'actor', 'machine', 'source', 'handler'] as const;
export type TypeKind = (typeof typeKinds)[number];

export type ValueSchema = Readonly<Record<string, unknown>>;

/** Each describes the value as it is sent, which is the input of the user's schema. */
export interface TypeSchemas {
  /** Of a machine: its input. */
  readonly payload?: ValueSchema;
  readonly result?: ValueSchema;
  /** Of a machine: its events. */
  readonly messages?: ValueSchema;
  /** By the `type` of the request. */
  readonly answers?: Readonly<Record<string, ValueSchema>>;
  /** The argument of each method of an actor. */
  readonly methods?: Readonly<Record<string, ValueSchema>>;
  /** The events that an actor emits. */
  readonly events?: ValueSchema;
}

export interface AnnouncedType {
  readonly type: string;
  readonly version: number;
  readonly kind: TypeKind;
  /** The versions of the agent's other handlers for this type. The runtime sets it, and announces only the highest handler. */
  readonly lowerVersions?: readonly number[];
  /** `computed`: they are a function of the payload, which only an agent can evaluate. */
  readonly defaults?: TaskOptionValues | 'computed';
  /** It declares an approval, as an object or as a function. */
  readonly hasApproval?: true;
  /** It has `onFailure`. */
  readonly hasFailureHook?: true;
  /** How long a cancelled run may clean up. Absent if a cancellation stops it where it is. */
  readonly cleanupMs?: number;
  /** A result that it reports after a cancellation is that of finished work. */
  readonly keepsResults?: true;
  /** The names of an actor's methods. */
  readonly methods?: readonly string[];
  /** The names of its indexed fields. */
  readonly index?: readonly string[];
  readonly schemas?: TypeSchemas;
  /** It has schemas, which exceeded a limit. */
  readonly areSchemasLeftOut?: true;
}

/** The most methods that are announced for a type. */
export const METHODS_MAX = 1_000;

/** `src/wire/messages/announced-types.ts` has the schema of each. */
export type FieldKind =
  | 'name'
  | 'kind'
  | 'version'
  | 'versions'
  | 'flag'
  | 'duration'
  | 'texts'
  | 'defaults'
  | 'schemas';

type FieldRow<Value> = { readonly value: FieldKind; readonly help: string } & (undefined extends Value
  ? { readonly isRequired?: never }
  : { readonly isRequired: true });

export const typeFields: { readonly [Name in keyof Required<AnnouncedType>]: FieldRow<AnnouncedType[Name]> } =
  {
    type: { value: 'name', help: 'task type', isRequired: true },
    version: { value: 'version', help: 'the version of the handler', isRequired: true },
    kind: { value: 'kind', help: 'how the type was defined; `handler` is a bare function', isRequired: true },
    lowerVersions: { value: 'versions', help: "the versions of the agent's other handlers for the type" },
    defaults: {
      value: 'defaults',
      help: 'the options that its tasks get unless their submitter sets others, or `computed` if they depend on the payload',
    },
    hasApproval: { value: 'flag', help: 'the type declares an approval' },
    hasFailureHook: { value: 'flag', help: 'the type has a failure hook' },
    cleanupMs: { value: 'duration', help: 'how long a cancelled run may clean up, in milliseconds' },
    keepsResults: { value: 'flag', help: 'work that finishes despite a cancellation is completed' },
    methods: { value: 'texts', help: "the names of an actor's methods" },
    index: { value: 'texts', help: 'the names of its indexed fields' },
    schemas: { value: 'schemas', help: 'JSON Schemas of its values, as they are sent' },
    areSchemasLeftOut: { value: 'flag', help: 'it has schemas, which exceeded a limit' },
  };
