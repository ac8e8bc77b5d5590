/** What a handler's text says about the name of a step or wait. */
import type { AnyNode } from 'acorn';
import { escapeRegExp } from '../../../lib/escape-regexp.ts';

/** Matches whole names, and has a group for each placeholder. Null if no part of the name is written out. */
export function patternFor(name: AnyNode): RegExp | null {
  const parts = partsOf(name);
  if (parts.join('') === '') return null;
  const escaped = parts.map(escapeRegExp);
  return new RegExp(`^${escaped.join('(.*)')}$`, 's');
}

/** What the name has in place of the placeholders of the first pattern that matches, or null if none does. */
export function itemOf(name: string, patterns: readonly RegExp[]): string | null {
  for (const pattern of patterns) {
    const match = pattern.exec(name);
    if (match !== null) return match.slice(1).join(' ');
  }
  return null;
}

export function isAmong(name: string, patterns: readonly RegExp[]): boolean {
  return itemOf(name, patterns) !== null;
}

/** The name, if all of it is written out. */
export function fixedNameOf(name: AnyNode): string | null {
  const [text = null, more] = partsOf(name);
  return more === undefined ? text : null;
}

/** The fixed texts around the placeholders of a template, or around the variables of a concatenation such as `'ship-' + id`. */
function partsOf(node: AnyNode): string[] {
  if (node.type === 'Literal' && typeof node.value === 'string') return [node.value];
  if (node.type === 'TemplateLiteral') return node.quasis.map(({ value }) => value.cooked ?? '');
  if (node.type !== 'BinaryExpression' || node.operator !== '+') return ['', ''];
  const [left, [first = '', ...right]] = [partsOf(node.left), partsOf(node.right)];
  return [...left.slice(0, -1), `${left.at(-1) ?? ''}${first}`, ...right];
}
