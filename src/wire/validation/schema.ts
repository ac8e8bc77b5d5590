/** The single import point for typebox. */
import * as typebox from 'typebox';

export { type TInteger, type TProperties, type TSchema } from 'typebox';
export { Compile } from 'typebox/schema';
export { Settings } from 'typebox/system';

/** Only the builders in use. Importing the library's own `Type` would load all the others in every process. */
export const Type = {
  Array: typebox.Array,
  Boolean: typebox.Boolean,
  Enum: typebox.Enum,
  Integer: typebox.Integer,
  Literal: typebox.Literal,
  Null: typebox.Null,
  Number: typebox.Number,
  Object: typebox.Object,
  Optional: typebox.Optional,
  Record: typebox.Record,
  Refine: typebox.Refine,
  String: typebox.String,
  Union: typebox.Union,
  Unknown: typebox.Unknown,
};

/**
 * The type that a schema describes, for the kinds in use. The library's own `Static` would pull its whole type engine into our
 * package's declarations.
 */
export type Static<Schema> = Schema extends { '~value': infer Value }
  ? Value
  : Schema extends { '~kind': 'Object'; properties: infer Properties }
    ? StaticObject<Properties>
    : Schema extends { '~kind': 'Array'; items: infer Item }
      ? Static<Item>[]
      : Schema extends { '~kind': 'Union'; anyOf: (infer Each)[] }
        ? Static<Each>
        : Schema extends { '~kind': 'Enum'; enum: (infer Value)[] }
          ? Value
          : Schema extends { '~kind': 'Literal'; const: infer Value }
            ? Value
            : Schema extends { '~kind': 'Record'; patternProperties: infer Values }
              ? Record<string, Static<Values[keyof Values]>>
              : Schema extends { '~kind': infer Kind extends keyof Plain }
                ? Plain[Kind]
                : unknown;

interface Plain {
  String: string;
  Number: number;
  Integer: number;
  Boolean: boolean;
  Null: null;
}

type Optional = { '~optional': true };

/** The type of schemas that are built at run time, one for each optional field of `T`. `~value` exists only as a type. */
export type OptionalSchemas<T> = {
  readonly [Name in keyof T]-?: Optional & { '~value': NonNullable<T[Name]> };
};

type StaticObject<Properties> = Flat<
  {
    [Name in keyof Properties as Properties[Name] extends Optional ? never : Name]: Static<Properties[Name]>;
  } & {
    [Name in keyof Properties as Properties[Name] extends Optional ? Name : never]?: Static<Properties[Name]>;
  }
>;
type Flat<T> = { [Key in keyof T]: T[Key] };
