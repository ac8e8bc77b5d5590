/** Compares a value with a user's JSON Schema. The validator interprets it, since the content security policy forbids generated code. */
import { Validator, type OutputUnit } from '@cfworker/json-schema';
import type { Form } from './outline.ts';

const unions = new Set(['anyOf', 'oneOf']);

/** The first difference. Undefined if there is none, or if the validator cannot read the schema. */
export function mismatchOf({ root, part }: Form, value: unknown): string | undefined {
  let errors: readonly OutputUnit[];
  try {
    ({ errors } = new Validator(root).validateAt(value, part));
  } catch {
    // Such as a pattern in another language's syntax. The agent still checks the value.
    return undefined;
  }
  // An error is followed by its causes. Those of a union are one for each alternative, so none of them is the reason.
  const cause = errors.find(
    ({ keyword, keywordLocation }, i) =>
      unions.has(keyword) || !(keyword !== 'false' && isCause(errors[i + 1], keywordLocation)),
  );
  if (cause === undefined) return undefined;
  const field = decodeURI(cause.instanceLocation).split('/').slice(1).join('.');
  return `${field === '' ? 'the value' : field} ${problemOf(cause)}`;
}

function isCause(next: OutputUnit | undefined, location: string): boolean {
  return next !== undefined && (next.keyword === 'false' || next.keywordLocation.startsWith(`${location}/`));
}

function problemOf({ keyword, error }: OutputUnit): string {
  if (keyword === 'false') return 'is not allowed';
  if (unions.has(keyword)) return 'has none of the allowed forms';
  const text = error.replace(/\.$/, '');
  return keyword === 'type'
    ? text.replace(/^.*Expected /, 'should be of type ')
    : text.replace(/^(Instance|String|Array|[-\d.e+]+) /, '');
}
