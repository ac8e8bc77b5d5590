/** Keeps data from outside a machine from starting tasks. An address is plain data, so anyone can write one with `orStart`. */
import { isRecord } from '../domain/base/fields.ts';
import { ADDRESS_KEY } from '../wire/messages/send.ts';
import { fieldNamesOf } from './array-names.ts';

export function isAddress(value: unknown): value is Readonly<Record<typeof ADDRESS_KEY, object>> {
  return isRecord(value) && isRecord(value[ADDRESS_KEY]);
}

/** Calls `visit` for each address in a value. */
export function forEachAddress(
  value: unknown,
  visit: (address: object) => void,
  seen = new Set<object>(),
): void {
  if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value) || seen.has(value)) return;
  seen.add(value);
  if (isAddress(value)) visit(value);
  else for (const field of Object.values(value)) forEachAddress(field, visit, seen);
}

/** Removes `orStart` from every address in an input, an event or a result. Only the parts that contain one are copied. */
export function withoutStarts<T>(value: T, seen = new Map<object, unknown>()): T {
  if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value)) return value;
  // The output of a schema may share or repeat objects.
  if (seen.has(value)) return seen.get(value) as T;
  seen.set(value, value);
  let isChanged = isAddress(value) && 'orStart' in value;
  const fields = Object.entries(value)
    .filter(([key]) => key !== 'orStart' || !isAddress(value))
    .map(([key, field]: [string, unknown]) => {
      const safe = withoutStarts(field, seen);
      isChanged ||= !Object.is(safe, field);
      return [key, safe] as const;
    });
  if (!isChanged) return value;
  const copy = Array.isArray(value)
    ? Object.assign(copyWithFields(value), Object.fromEntries(fields))
    : Object.fromEntries(fields);
  seen.set(value, copy);
  return copy as T;
}

function copyWithFields(array: readonly unknown[]): unknown[] {
  const copy = [...array];
  for (const name of fieldNamesOf(array)) {
    const field = Object.getOwnPropertyDescriptor(array, name);
    if (field?.enumerable === false) Object.defineProperty(copy, name, field);
  }
  return copy;
}
