/** The kinds of values that task options have. Each interface has one exhaustive switch that validates, parses or shows them. */

type NumberKind =
  | { readonly kind: 'integer'; readonly min: number; readonly max: number }
  /** Milliseconds above 0, up to a year; fractions are rounded. With `mayHavePassed`, 0 and below mean that it is not given. With `min`, only whole numbers. */
  | { readonly kind: 'duration'; readonly mayHavePassed?: true; readonly min?: number };

type TextKind =
  | {
      readonly kind: 'text';
      readonly min?: number;
      readonly max?: number;
      readonly pattern?: string;
      /** A pattern that it must not match. */
      readonly except?: string;
    }
  /** An identifier, such as an agent's id. */
  | { readonly kind: 'name' };

type ListKind = { readonly kind: 'names' } | { readonly kind: 'tags' };

/** `opposite`: the help of the command's `--no-` flag, if false is not the default. */
type FlagKind = { readonly kind: 'flag'; readonly opposite?: string };

/** A point in time, as `parseTimestamp` reads it. */
type TimeKind = { readonly kind: 'time' };

/** The kinds that a person enters as one value. */
export type SingleKind = NumberKind | TextKind | ListKind | FlagKind | TimeKind;

/** An object with optional fields, each of which has its own flag and form field. */
interface FieldsKind<Name extends PropertyKey> {
  readonly kind: 'fields';
  readonly fields: Readonly<
    Record<
      Name,
      { readonly value: SingleKind; readonly label: string; readonly help: string; readonly flag: string }
    >
  >;
}

/** A flag, or an object that means true and has details. */
type FlagOrFieldsKind<Name extends PropertyKey> = Pick<FieldsKind<Name>, 'fields'> & {
  readonly kind: 'flagOrFields';
};

/** A map of strings. Only programs set one, so it has no flag or form field. */
type StringsKind = { readonly kind: 'strings' };

export type ValueKind = SingleKind | StringsKind | FieldsKind<string> | FlagOrFieldsKind<string>;

/** The kinds that can describe a value of this type. */
export type ValueKindOf<Value> = [Value] extends [number]
  ? NumberKind
  : [Value] extends [string]
    ? TextKind
    : [Value] extends [readonly string[]]
      ? ListKind
      : [Value] extends [boolean]
        ? FlagKind
        : string extends Value
          ? TimeKind
          : string extends keyof Value
            ? StringsKind
            : boolean extends Value
              ? FlagOrFieldsKind<keyof Exclude<Value, boolean>>
              : FieldsKind<keyof Value>;
