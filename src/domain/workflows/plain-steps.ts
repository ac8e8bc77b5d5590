/**
 * Recognises the commit of a plain step, which is nearly every commit of a workflow. Its route has short paths, which must give the same
 * result as the general ones, with the same order of keys. Anything with a further field takes the general paths.
 */
import { hasExactly } from '../base/fields.ts';

const onlyValues = ['values'];
const stepFields = ['name', 'kind', 'value', 'tookMs', 'at'];
const packedFields = ['name', 'kind', 'value', 'ms', 'to'];

/** For changes as an agent sends them. */
export function hasOnlyValues(changes: object): boolean {
  return hasExactly(changes, onlyValues);
}

/** For a saved value in a report. */
export function isPlainStep(value: object): boolean {
  return hasExactly(value, stepFields);
}

/** For a saved value in an event. */
export function isPackedPlainStep(value: object): boolean {
  return hasExactly(value, packedFields);
}
