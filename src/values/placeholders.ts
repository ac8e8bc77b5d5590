/** Objects that stand for a value which could not be stored whole. They can be passed on and stored again, but most use is refused. */
import { processWide } from '../lib/process-wide.ts';

/** An instance of a class with its own `valueOf`, such as a decimal or a date of a library. */
export interface Convertible {
  readonly name: string;
  readonly json: unknown;
  /** What `toString` and `valueOf` returned. */
  readonly text: string;
  readonly primitive: unknown;
}

/** A part of an actor's result that was left out. `name` is that of its class, or `function`. */
export interface OmittedValue {
  readonly name: string;
}

const placeholders = processWide('placeholders', () => new WeakMap<object, Convertible | OmittedValue>());

/** What the placeholder stands for, or undefined for any other value. */
export function behind(value: object): Convertible | OmittedValue | undefined {
  return placeholders.get(value);
}

/** Undefined unless the object converts itself to a primitive. */
export function convertibleOf(value: object, name: string, json: unknown): Convertible | undefined {
  const own = value as { valueOf(): unknown; toString(): string };
  try {
    const primitive = own.valueOf();
    return ['string', 'number', 'bigint'].includes(typeof primitive)
      ? { name, json, text: own.toString(), primitive }
      : undefined;
  } catch {
    // Some classes forbid comparisons by throwing.
    return undefined;
  }
}

/** `refuse` gets the use, as in "… and `plus` is not stored with it". */
export function placeholderFor(
  original: Convertible | OmittedValue,
  refuse: (member: string) => never,
): object {
  const methods: Readonly<Record<string, () => unknown>> =
    'json' in original
      ? { toJSON: () => original.json, toString: () => original.text, valueOf: () => original.primitive }
      : { toJSON: () => undefined, toString: () => refuse('toString'), valueOf: () => refuse('valueOf') };
  const prototype = { constructor: { name: original.name }, ...methods };
  const target = Object.setPrototypeOf(
    original.name === 'function' ? () => refuse('its code') : {},
    prototype,
  ) as object;
  const placeholder = new Proxy(target, {
    get: (_, key): unknown =>
      key in target || isProbe(key) ? Reflect.get(target, key) : refuse(String(key)),
    set: (_, key) => refuse(String(key)),
  });
  placeholders.set(placeholder, original);
  return placeholder;
}

/** JavaScript, XState and Conclave look these up on any object, to tell what it is. */
function isProbe(key: string | symbol): boolean {
  return typeof key === 'symbol'
    ? key !== Symbol.iterator && key !== Symbol.asyncIterator
    : key === 'then' || key.includes('$$');
}

/** The objects that stand for instances of classes, each with its mark's data. */
export const flattened = processWide('flattened', () => new WeakMap<object, readonly string[]>());

/** Makes reading these members call `refuse`. They are not enumerable, so copying the object does not read them. */
export function withoutMembers<T extends object>(
  object: T,
  members: readonly string[],
  refuse: (member: string) => never,
): T {
  for (const member of members)
    if (!Object.hasOwn(object, member))
      Object.defineProperty(object, member, { get: () => refuse(member), configurable: true });
  return object;
}
