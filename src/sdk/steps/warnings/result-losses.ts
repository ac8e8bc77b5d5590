/** What a value loses without an error when a step returns it. Each text completes "the result of the step …". */
import { prototypesFrom } from '../../../values/errors/prototypes.ts';
import { isPlainObject, plain } from '../../../wire/encoding/plain.ts';
import { fieldNamesOf } from '../../../values/array-names.ts';

/** Methods that the language or a library calls only if they exist, such as `toString`, or `toPostgres` in a query's parameter. */
const conversion = /^(?:to[A-Z]\w*|valueOf)$/;

/** Of the fields of an array, in one warning. */
const NAMES_MAX = 10;

/** For a `bigint`, an array, or an instance of a class. Its other methods are lost too, but a call of one throws. */
export function lossInResult(value: object | bigint): string | null {
  if (typeof value === 'bigint')
    return "holds a bigint, which the handler gets as a number; remove values: 'json' from the type, or give the value a schema that restores it";
  if (Array.isArray(value)) return lossInArray(value);
  const prototypes = prototypesFrom(Object.getPrototypeOf(value) as object | null);
  // A date that has become a string is neither earlier nor later than another date, and a set that has become a list has no size.
  if ('toJSON' in value || Object.prototype.toString.call(value) !== '[object Object]')
    return `holds a value of the class ${prototypes[0]?.constructor.name}, which the handler gets as plain JSON; return plain data, or give it a schema that restores it`;
  const inherited = prototypes
    .flatMap((each) => Object.entries(Object.getOwnPropertyDescriptors(each)))
    .filter(([name]) => !Object.hasOwn(value, name));
  // TypeScript cannot tell a getter from a field, so the result's type still has it.
  const getters = inherited.filter(([, descriptor]) => descriptor.get !== undefined).map(([name]) => name);
  if (getters.length > 0)
    return `is stored without the getters of its class, so these are undefined: ${getters.join(', ')}; return plain data`;
  const conversions = inherited.map(([name]) => name).filter((name) => conversion.test(name));
  return conversions.length === 0
    ? null
    : `holds a value of the class ${prototypes[0]?.constructor.name}, which is stored without ${conversions.join(', ')}, and so converts to something else; return plain data`;
}

function lossInArray(array: readonly unknown[]): string | null {
  const names = fieldNamesOf(array);
  if (names.length === 0) return null;
  return `holds an array that is stored without its fields, so these are undefined: ${names.slice(0, NAMES_MAX).join(', ')}; return them in an object, as in { rows, count: rows.count }`;
}

/** Returns the first loss in a value that a task has returned. Never throws. */
export function lossInTaskResult(result: unknown): string | null {
  const losses: string[] = [];
  const convert = (value: object | bigint): void => {
    const loss =
      (typeof value === 'object' && isPlainObject(value)) || losses.length > 0 ? null : lossInResult(value);
    if (loss !== null) losses.push(loss);
  };
  try {
    plain(result ?? null, { convert });
    return losses[0] ?? null;
  } catch {
    // The code that reports the result refuses it with the reason.
    return null;
  }
}
