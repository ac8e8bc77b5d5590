/** The form state of a new task, and its conversion to a request. The options come from `src/domain/tasks/options.ts`. */
import { given, isRecord } from '../../../domain/base/fields.ts';
import {
  optionFieldsFor,
  optionsFrom,
  valueIn,
  type OptionField,
} from '../../../domain/tasks/option-fields.ts';
import { assertNever } from '../../../lib/assert.ts';
import { exactDuration, parseDuration } from '../../../lib/parse/duration.ts';
import { parseList } from '../../../lib/parse/list.ts';
import { parseInteger } from '../../../lib/parse/number.ts';
import { accept, type Parsed } from '../../../lib/parse/parsed.ts';
import { snakeCase } from '../../../lib/snake-case.ts';
import type { Problems, Task, TaskType } from '../../api/shapes.ts';
import { readJson } from '../../parts/json-text.ts';
import { parseBoolean } from '../../../lib/parse/boolean.ts';

export interface TaskDraft {
  readonly type: string;
  readonly payload: string;
  /** The text of each option's field, by `pathOf`. */
  readonly options: Readonly<Record<string, string>>;
  /** Whether the fleet has to approve it. */
  readonly isVotedOn: boolean;
}

export const optionFields = optionFieldsFor('console');

/** The field's name in the request and in the server's errors. */
export function pathOf({ option, part }: OptionField): string {
  return snakeCase(part === undefined ? option : `${option}.${part}`);
}

export const emptyDraft: TaskDraft = {
  type: '',
  payload: '',
  options: {},
  isVotedOn: false,
};

/** A copy of an existing task. Its options become the user's own, so they win over the type's defaults. */
export function draftLike(task: Task): TaskDraft {
  const { task_type: type, payload } = task;
  const options = optionFields.map(
    (field) => [pathOf(field), textOf(field, valueIn(task, field, snakeCase))] as const,
  );
  return {
    type,
    payload: payload === null ? '' : JSON.stringify(payload, null, 2),
    options: Object.fromEntries(options),
    isVotedOn: task.proposal !== null,
  };
}

export function requestOf(draft: TaskDraft): { readonly body: object; readonly problems: Problems } {
  const payload = readJson(draft.payload);
  const problems: Record<string, string> = {};
  if (payload.problem !== undefined) problems['payload'] = payload.problem;
  const options = optionsFrom(optionFields, (field) => {
    const text = draft.options[pathOf(field)] ?? '';
    // An empty field is omitted, so that the type's default applies, or else the server's.
    if (text.trim() === '') return undefined;
    const parsed = valueOf(field, text);
    if (parsed.ok) return parsed.value;
    problems[pathOf(field)] = parsed.message;
    return undefined;
  });
  const body = given({
    task_type: draft.type.trim(),
    payload: payload.value,
    ...inSnakeCase(options),
    approval: draft.isVotedOn ? {} : undefined,
  });
  return { body, problems };
}

function inSnakeCase(fields: object): object {
  const entries = Object.entries(fields).map(
    ([name, value]) => [snakeCase(name), isRecord(value) ? inSnakeCase(value) : value] as const,
  );
  return Object.fromEntries(entries);
}

function valueOf({ value: { kind } }: OptionField, text: string): Parsed<unknown> {
  switch (kind) {
    case 'integer':
      return parseInteger(text);
    case 'duration':
      return parseDuration(text);
    case 'text':
      return accept(text);
    case 'name':
    case 'time':
      return accept(text.trim());
    case 'flag':
      return parseBoolean(text);
    case 'names':
    case 'tags':
      return parseList(text);
    default:
      return assertNever(kind);
  }
}

/** The inverse of `valueOf`. */
function textOf({ value: { kind } }: OptionField, value: unknown): string {
  if (Array.isArray(value)) return value.map(listItem).join(', ');
  if (typeof value === 'number') return kind === 'duration' ? exactDuration(value) : String(value);
  return typeof value === 'string' ? value : '';
}

/** Quotes an item that `parseList` would otherwise split or strip. */
function listItem(item: string): string {
  if (!/,|^["'[]/.test(item)) return item;
  return item.includes('"') ? `'${item}'` : `"${item}"`;
}

/** The text of the type's fixed default for this field, or undefined if it has none. */
export function defaultOf(field: OptionField, defaults: TaskType['defaults']): string | undefined {
  const value = pathOf(field)
    .split('.')
    .reduce<unknown>((parent, key) => (isRecord(parent) ? parent[key] : undefined), defaults);
  if (value === undefined) return undefined;
  return typeof value === 'boolean' ? String(value) : textOf(field, value);
}

/** The help names the fleet's default, which does not hold for a type that has its own. */
export function hintOf(field: OptionField, defaults: TaskType['defaults']): string {
  const { value, help } = field;
  const own = defaultOf(field, defaults);
  const general = help.replace(/ \(default: .*\)$/, '');
  const text = own === undefined ? help : `${general} (this type's default: ${own})`;
  return `${value.kind === 'duration' ? 'such as 30s or 5m; ' : ''}${defaults === 'computed' ? general : text}`;
}
