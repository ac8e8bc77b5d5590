/** The blocks of Markdown that all pages of the reference use. */
import ts from 'typescript';
import { docOf, mostSpecific, type MemberDeclaration } from './declarations.ts';
import type { TypeLinks } from './links.ts';
import { isOptional, joined, valueCode, type LinkedCode } from './type-text.ts';

export interface FieldRow {
  /** With `?` if the field is optional. */
  readonly name: string;
  readonly type: LinkedCode;
  readonly meaning: string;
}

export function paragraphs(...blocks: readonly string[]): string {
  return blocks.filter((block) => block !== '').join('\n\n');
}

export function codeBlock(code: string): string {
  return code === '' ? '' : `\`\`\`ts\n${code}\n\`\`\``;
}

export function table(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const cellOf = (text: string): string => text.replaceAll(/\s+/g, ' ').replaceAll('|', '\\|');
  return [head, head.map(() => '---'), ...rows].map((row) => `| ${row.map(cellOf).join(' | ')} |`).join('\n');
}

export function fieldTable(fields: readonly FieldRow[], links: TypeLinks): string {
  if (fields.length === 0) return '';
  const head = fields.some(({ meaning }) => meaning !== '')
    ? ['field', 'type', 'meaning']
    : ['field', 'type'];
  return table(
    head,
    fields.map(({ name, type, meaning }) =>
      [`\`${name}\``, links.inline(type), meaning].slice(0, head.length),
    ),
  );
}

export function rowOf([name, declarations]: readonly [string, readonly MemberDeclaration[]]): FieldRow {
  const member = mostSpecific(declarations);
  const overloads = declarations.filter(
    (each) => each === member || (each.parent === member.parent && ts.isMethodSignature(each)),
  );
  return {
    name: isOptional(member) ? `${name}?` : name,
    type: joined(overloads.map(valueCode), '; '),
    meaning: firstDocOf(declarations),
  };
}

/** Of overloads, and of a getter and its setter, only one has a doc comment. */
export function firstDocOf(declarations: readonly ts.Node[]): string {
  return declarations.map(docOf).find((doc) => doc !== '') ?? '';
}
