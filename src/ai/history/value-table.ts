/**
 * The values of an ended call. The SDK shows the same text or result in dozens of places, and most of them are also in the records of
 * the call's steps. So the table holds each distinct value once, and refers to what a replay has anyway.
 */
import { isRecord } from '../../domain/base/fields.ts';
import { flattened } from '../../values/placeholders.ts';
import { isError } from '../../values/errors/copy.ts';
import { isPlainObject } from '../../wire/encoding/plain.ts';
import { contextOptions, valueAt, type SdkOptions, type ValuePath } from '../sdk.ts';
import { loaded, stored, withMarks } from '../stored.ts';
import { codecFor } from '../../values/codec.ts';
import { put } from '../../lib/reserved-keys.ts';

/** An index into the table. */
export type Ref = number;

export type ValueRow =
  | string
  | number
  | boolean
  | null
  /** An object: the row of its keys, and the value for each. */
  | readonly [keys: Ref, ...values: Ref[]]
  /** The first `own` keys are fields, and the others were getters of its class. */
  | readonly ['keys', own: number, ...keys: string[]]
  /** `prompt` is a list that begins with the messages that the call was given. */
  | readonly ['list' | 'prompt', ...items: Ref[]]
  | readonly ['bytes' | 'throws' | 'json', Ref]
  | readonly ['stored', unknown]
  | readonly ['step', name: string, ...path: ValuePath]
  | readonly ['failure', operation: number]
  | readonly ['option', name: string];

/** What a table may refer to. */
export interface Surroundings {
  readonly options: () => SdkOptions;
  /** A copy of the list, because handlers add to theirs. */
  readonly messages: readonly unknown[];
  readonly errors: ReadonlyMap<number, unknown>;
}

/** A shorter text takes no more space than a reference to it. */
const REFERRED_LENGTH_MIN = 40;
/** Where the SDK puts what it was given. These may hold functions and connections, and a replay has its own. */
const optionKeys = new Set([
  ...contextOptions,
  'model',
  'tools',
  'stopWhen',
  'abortSignal',
  'experimental_sandbox',
]);

export class TableWriter {
  readonly rows: ValueRow[] = [];
  readonly #around: Surroundings;
  readonly #refs = new Map<string, Ref>();
  /** Long texts and errors in the results of steps. */
  readonly #inSteps = new Map<unknown, ValueRow>();
  /** The results of tools, by the text of their stored form. */
  readonly #outputs = new Map<string, () => ValueRow>();
  /** Only for one `add`, because callbacks may change what they get. */
  #seen = new Map<object, Ref>();

  constructor(around: Surroundings) {
    this.#around = around;
  }

  /** Call with the result of each of the call's steps, before other code sees it. */
  addStep(name: string, result: unknown): void {
    const visit = (value: unknown, path: ValuePath): void => {
      const isLong = typeof value === 'string' && value.length >= REFERRED_LENGTH_MIN;
      if (isLong || value instanceof Error) this.#inSteps.set(value, ['step', name, ...path]);
      else if (typeof value === 'object' && value !== null && (Array.isArray(value) || isPlainObject(value)))
        for (const [key, each] of Object.entries(value)) visit(each, [...path, key]);
    };
    visit(result, []);
    const output = valueAt(result, ['output']);
    if (typeof output !== 'object' || output === null) return;
    const row: ValueRow = ['step', name, 'output'];
    // Version 7 converts a result to JSON for the model.
    this.#outputs.set(
      textOf(() => JSON.parse(JSON.stringify(output))),
      () => ['json', this.#refOf(row)],
    );
    this.#outputs.set(
      textOf(() => output),
      () => row,
    );
    this.#outputs.delete('');
  }

  /** Throws for a value that would not come back as it is, such as a function. */
  add(value: unknown): Ref {
    this.#seen = new Map();
    return this.#any(value, '');
  }

  #refOf(row: ValueRow): Ref {
    return this.#refs.getOrInsertComputed(JSON.stringify(row), () => this.rows.push(row) - 1);
  }

  #any(value: unknown, key: string): Ref {
    if (value === undefined) return -1;
    if (typeof value === 'string') return this.#refOf(this.#inSteps.get(value) ?? value);
    if (value === null || typeof value === 'boolean' || Number.isFinite(value))
      return this.#refOf(value as ValueRow);
    if (typeof value !== 'object' && typeof value !== 'function')
      return this.#refOf(['stored', stored(value, key)]);
    return this.#seen.getOrInsertComputed(value, () => this.#refOf(this.#object(value, key)));
  }

  #object(value: object, key: string): ValueRow {
    if (key !== 'messages' && value === this.#around.options()[key]) return ['option', key];
    const isOption = key === 'model' ? 'specificationVersion' in value : value instanceof AbortSignal;
    if (isOption && optionKeys.has(key)) return ['option', key];
    const mayBeOutput = this.#outputs.size > 0 && (key === 'output' || key === 'value');
    try {
      return (
        (mayBeOutput ? this.#outputs.get(textOf(() => value))?.() : undefined) ?? this.#contents(value, key)
      );
    } catch (error) {
      if (optionKeys.has(key)) return ['option', key];
      throw error;
    }
  }

  #contents(value: object, key: string): ValueRow {
    if (value instanceof Uint8Array && !Buffer.isBuffer(value))
      return ['bytes', this.#any(Buffer.from(value).toString('base64'), key)];
    // A response would come back without its body.
    const isLiveResponse = value instanceof Response && !flattened.has(value);
    if (!isLiveResponse && codecFor(null, 'toolResult').needsMark(value))
      return ['stored', stored(value, key)];
    if (Array.isArray(value)) return this.#list(value);
    if (isError(value)) {
      for (const [operation, error] of this.#around.errors)
        if (error === value) return ['failure', operation];
      return this.#inSteps.get(value) ?? ['stored', stored(value, key)];
    }
    const own = Object.keys(value);
    const keys = [...own, ...(isPlainObject(value) ? [] : gettersOfDataClass(value, key))];
    return [this.#refOf(['keys', own.length, ...keys]), ...keys.map((each) => this.#member(value, each))];
  }

  #list(items: readonly unknown[]): ValueRow {
    const { messages } = this.#around;
    const isPrompt = messages.length > 0 && messages.every((each, i) => each === items[i]);
    const rest = isPrompt ? items.slice(messages.length) : items;
    return [isPrompt ? 'prompt' : 'list', ...rest.map((each) => this.#any(each, ''))];
  }

  #member(object: object, key: string): Ref {
    let value: unknown;
    try {
      value = Reflect.get(object, key);
    } catch (error) {
      return this.#refOf(['throws', this.#any(error, key)]);
    }
    return this.#any(value, key);
  }
}

/** Makes a new value each time, apart from what the table refers to. */
export function tableReader(
  rows: readonly ValueRow[],
  around: Surroundings,
  resultOf: (step: string) => unknown,
): (ref: Ref) => unknown {
  const objectOf = ([keysRef = -1, ...values]: readonly Ref[]): object => {
    const [, own, ...keys] = rows[keysRef] as readonly ['keys', number, ...string[]];
    const object = {};
    for (const [i, key] of keys.entries()) {
      const ref = values[i] ?? -1;
      let made: unknown;
      if (i < own) put(object, key, read(ref));
      else Object.defineProperty(object, key, { get: () => (made ??= read(ref)), configurable: true });
    }
    return object;
  };
  const read = (ref: Ref): unknown => {
    const row = rows[ref];
    if (typeof row !== 'object' || row === null) return row;
    switch (row[0]) {
      case 'list':
      case 'prompt':
        return [...(row[0] === 'prompt' ? around.messages : []), ...(row.slice(1) as Ref[]).map(read)];
      case 'bytes':
        return new Uint8Array(Buffer.from(read(row[1]) as string, 'base64'));
      case 'json':
        return JSON.parse(JSON.stringify(read(row[1])));
      case 'throws':
        throw read(row[1]);
      case 'stored':
        return withMarks(loaded(row[1], 'result'));
      case 'step':
        return withMarks(valueAt(resultOf(row[1]), row.slice(2)));
      case 'failure':
        return withMarks(around.errors.get(row[1]));
      case 'option':
        return around.options()[row[1]];
      default:
        return objectOf(row as readonly Ref[]);
    }
  };
  return read;
}

/** The getters and methods that an object inherits from its classes. */
export function inheritedMembers(value: object): [string, PropertyDescriptor][] {
  const prototype: unknown = Object.getPrototypeOf(value);
  if (!isRecord(prototype) || prototype === Object.prototype) return [];
  const members = Object.entries(Object.getOwnPropertyDescriptors(prototype));
  return [...members.filter(([name]) => name !== 'constructor'), ...inheritedMembers(prototype)];
}

/** The SDK's results, steps and files are fields and getters. The one method among them is added again by the replay. */
function gettersOfDataClass(value: object, key: string): string[] {
  const members = inheritedMembers(value).filter(([name]) => name !== 'toJsonResponse');
  if (typeof value === 'function' || members.some(([, member]) => !('get' in member)))
    throw new TypeError(`${key || 'a value'} is a ${value.constructor.name}`);
  return members.map(([name]) => name);
}

/** Empty for a value that cannot be stored. */
function textOf(value: () => unknown): string {
  try {
    return JSON.stringify(stored(value(), 'output'));
  } catch {
    return '';
  }
}
