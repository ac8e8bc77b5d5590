/** The blocks of Markdown that all pages of the reference use. */
import type ts from 'typescript';
import { docOf, mostSpecific, type MemberDeclaration } from './declarations.ts';
import { inline } from './links.ts';
import { labelOf, plainText, valueCode } from './type-text.ts';

export function paragraphs(...blocks: readonly string[]): string {
  return blocks.filter((block) => block !== '').join('\n\n');
}

/** The types that a field's meaning implies, or whose name only repeats that of the field. */
const evident =
  /^(string(\[])?|number|boolean|unknown|AbortSignal|State|Methods|Payload|Input|Message|Answers|Values|Migrate|IndexFunctions|ErrorClasses|StepDefaults|DaemonOption|TemporalNamespace)( \| (null|undefined))?$/;

/** It leaves out the fields that no program should set. Fields with neither a type nor a comment share the first line. */
export function fieldList(fields: readonly (readonly [string, readonly MemberDeclaration[]])[]): string {
  const items = fields.flatMap(([name, declarations]) => {
    const member = mostSpecific(declarations);
    const code = valueCode(member);
    const type = evident.test(plainText(code)) ? '' : ` (${inline(code)})`;
    const meaning = firstDocOf(declarations).replaceAll(/\s+/g, ' ');
    if (meaning.startsWith('Internal:')) return [];
    return `- **\`${labelOf(name, member)}\`**${type}${meaning === '' ? '' : `: ${meaning}`}`;
  });
  const bare = items.filter((item) => item.endsWith('`**'));
  const described = items.filter((item) => !bare.includes(item));
  return [
    ...(bare.length === 0 ? [] : [`- ${bare.map((item) => item.slice(2)).join(', ')}`]),
    ...described,
  ].join('\n');
}

/** Of overloads, and of a getter and its setter, only one has a doc comment. */
export function firstDocOf(declarations: readonly ts.Node[]): string {
  return declarations.map(docOf).find((doc) => doc !== '') ?? '';
}
