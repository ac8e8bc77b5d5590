/** Task options as people enter and read them: the fields behind flags and forms, and the facts in the details of a task. */
import { assertNever } from '../../lib/assert.ts';
import { fullDuration } from '../../lib/duration.ts';
import { kebabCase } from '../../lib/snake-case.ts';
import type { SingleKind, ValueKind } from './option-kinds.ts';
import {
  taskOptions,
  type OptionName,
  type OptionRow,
  type OptionSurface,
  type TaskOptionValues,
} from './options.ts';
import { isStoredOption, viewNameOf } from './stored-options.ts';
import { isRecord } from '../base/fields.ts';

type AnyRow = Omit<OptionRow<never>, 'value'> & { readonly value: ValueKind };

const rows: Readonly<Record<OptionName, AnyRow>> = taskOptions;
const optionNames = Object.keys(rows) as readonly OptionName[];

/** The options that this interface offers. */
export function optionNamesFor(surface: OptionSurface): readonly OptionName[] {
  return optionNames.filter((name) => rows[name].hiddenFrom?.includes(surface) !== true);
}

/** Builds one value for each option. */
export function mapTaskOptions<T>(make: (row: AnyRow, name: OptionName) => T): Record<OptionName, T> {
  const entries = optionNames.map((name) => [name, make(rows[name], name)]);
  return Object.fromEntries(entries) as Record<OptionName, T>;
}

/** One value that a person enters. */
export interface OptionField {
  readonly option: OptionName;
  /** Its name within the option, if that is an object. */
  readonly part?: string;
  readonly value: SingleKind;
  readonly label: string;
  readonly help: string;
  readonly flag: string;
}

export function optionFieldsFor(surface: OptionSurface): readonly OptionField[] {
  return optionNamesFor(surface).flatMap((option): OptionField[] => {
    const { value, label, help, flag = flagOf(option) } = rows[option];
    if (value.kind === 'strings') return [];
    if (value.kind !== 'fields' && value.kind !== 'flagOrFields')
      return [{ option, value, label, help, flag }];
    const parts = Object.entries(value.fields).map(([part, field]) => ({ option, part, ...field }));
    return value.kind === 'fields'
      ? parts
      : [{ option, value: { kind: 'flag' }, label, help, flag }, ...parts];
  });
}

export function flagOf(name: string): string {
  return kebabCase(name.replace(/Ms$/, ''));
}

/** Collects the fields' values into options. `read` returns undefined for a field that was left out. */
export function optionsFrom(
  fields: readonly OptionField[],
  read: (field: OptionField) => unknown,
): TaskOptionValues {
  const options: Partial<Record<OptionName, unknown>> = {};
  for (const field of fields) {
    const value = read(field);
    if (value === undefined) continue;
    const { option, part } = field;
    options[option] = part === undefined ? value : { ...(options[option] as object), [part]: value };
  }
  return options as TaskOptionValues;
}

/** The field's value in a task view, or undefined. `rename` converts field names, for a view that came over HTTP. */
export function valueIn(
  view: object,
  { option, part }: OptionField,
  rename = (name: string) => name,
): unknown {
  const name = isStoredOption(option) ? viewNameOf(option) : option;
  const path = part === undefined ? [name] : [name, part];
  return (
    path.reduce<unknown>((value, key) => (isRecord(value) ? value[rename(key)] : undefined), view) ??
    undefined
  );
}

/** The label and text of each stored option that a task view has. */
export function optionFacts(
  view: object,
  surface: OptionSurface,
  rename?: (name: string) => string,
): (readonly [label: string, text: string])[] {
  return optionFieldsFor(surface).flatMap((field) => {
    const value = isStoredOption(field.option) ? valueIn(view, field, rename) : undefined;
    return value === undefined ? [] : [[field.label, textOf(field.value, value)] as const];
  });
}

function textOf({ kind }: SingleKind, value: unknown): string {
  switch (kind) {
    case 'duration':
      return fullDuration(value as number);
    case 'names':
    case 'tags':
      return (value as readonly string[]).join(', ');
    case 'flag':
      return value === false ? 'no' : 'yes';
    case 'integer':
    case 'name':
    case 'text':
    case 'time':
      return String(value);
    default:
      return assertNever(kind);
  }
}
