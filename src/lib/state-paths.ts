/** The names of the states of a user's machine. */
import type { AnyStateMachine, SnapshotFrom, StateValue } from 'xstate';

export type StateValueOf<Machine extends AnyStateMachine> =
  SnapshotFrom<Machine> extends { value: infer Value } ? Value : never;
type PathsIn<Value> = Value extends string
  ? Value
  : { [Key in keyof Value & string]: Key | `${Key}.${PathsIn<NonNullable<Value[Key]>>}` }[keyof Value &
      string];
type PartsOf<Value> = Value extends string
  ? Value
  : (keyof Value & string) | { readonly [Key in keyof Value]?: PartsOf<NonNullable<Value[Key]>> };

/** A state of the machine, as a dotted path like `open.urgent`, or as a state value like `{ open: 'urgent' }`. */
export type StateOf<Machine extends AnyStateMachine> =
  string extends StateValueOf<Machine>
    ? StateValue
    : PathsIn<StateValueOf<Machine>> | PartsOf<StateValueOf<Machine>>;

/** The leaf states of a state value, as dotted paths. */
export function statePaths(value: StateValue, prefix = ''): string[] {
  if (typeof value === 'string') return [prefix + value];
  const entries = Object.entries(value);
  if (entries.length === 0) return prefix === '' ? [] : [prefix.slice(0, -1)];
  return entries.flatMap(([key, inner = {}]) => statePaths(inner, `${prefix}${key}.`));
}
