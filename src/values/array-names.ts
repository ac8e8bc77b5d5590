/** Finds the fields that an array has beside its items. Nearly every array has none, so that answer must be cheap. */
import { inspect } from 'node:util';
import { prototypesFrom } from './errors/prototypes.ts';

/** Listing an array's own names makes a string of every index. Above this length, `inspect` is faster, since it can skip the indexes. */
const LISTED_LENGTH_MAX = 64;
const withoutItems = {
  showHidden: true,
  maxArrayLength: 0,
  depth: 0,
  customInspect: false,
  colors: false,
  getters: false,
};
const none: readonly string[] = [];

/** Its own fields, enumerable or not, and the getters and constants of its classes. */
export function fieldNamesOf(array: readonly unknown[]): readonly string[] {
  const prototype = Object.getPrototypeOf(array) as object | null;
  // `Array.prototype` is itself an array, also in another realm. The prototype of a subclass is not.
  if (Array.isArray(prototype)) return isLongAndBare(array) ? none : ownNamesOf(array);
  const inherited = prototypesFrom(prototype)
    .filter((each) => !Array.isArray(each))
    .flatMap((each) => Object.entries(Object.getOwnPropertyDescriptors(each)))
    .filter(([name, { value }]) => typeof value !== 'function' && isFieldName(name))
    .map(([name]) => name);
  return [...new Set([...ownNamesOf(array), ...inherited])];
}

/** False for an index, a member of every array, and what JavaScript itself looks up. */
export function isFieldName(name: string): boolean {
  return !(name in Array.prototype) && !/^(\d+|then|toJSON)$/.test(name);
}

/** The indexes come first, then `length`, and then the fields. */
function ownNamesOf(array: readonly unknown[]): readonly string[] {
  const names = Object.getOwnPropertyNames(array);
  return names[names.length - 1] === 'length'
    ? none
    : names.slice(names.lastIndexOf('length') + 1).filter(isFieldName);
}

/** If a runtime prints it differently, the names are listed after all. */
function isLongAndBare(array: readonly unknown[]): boolean {
  const { length } = array;
  return (
    length > LISTED_LENGTH_MAX &&
    inspect(array, withoutItems) === `[ ... ${length} more items, [length]: ${length} ]`
  );
}
