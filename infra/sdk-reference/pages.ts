/** Generates the SDK's reference from declarations and doc comments. `make docs` writes it. */
import ts from 'typescript';
import { fieldList, firstDocOf, paragraphs } from './blocks.ts';
import { referencePages, type ReferencePage, type ReferenceSection } from './contents.ts';
import {
  basesOf,
  exampleOf,
  exportOf,
  isExported,
  isPublic,
  membersOf,
  mostSpecific,
  overloadsOf,
  publicNameOf,
  typeNamed,
  type TypeDeclaration,
} from './declarations.ts';
import { anchorOf, inline } from './links.ts';
import { otherTypesPage } from './other-types.ts';
import { parametersCode, plainText, typeCode } from './type-text.ts';
import { withoutRepeats } from './repeats.ts';
import { viewsPage } from './views.ts';

/** Maps each file of docs/reference/sdk to its Markdown. Throws if a doc comment is missing. */
export function sdkPages(): Map<string, string> {
  const pages = new Map(referencePages.map((page) => [page.file, pageText(page)]));
  pages.set('views.md', viewsPage());
  pages.set('types.md', otherTypesPage());
  return new Map(
    [...withoutRepeats(pages)].map(([file, text]) => [file, `${text.replaceAll(`](${file}#`, '](#')}\n`]),
  );
}

/** The list of pages in docs/reference/sdk.md. */
export function sdkIndex(): string {
  const rows = referencePages.map(({ file, title, entryPoint, sections }) => {
    const names = sections.flatMap(({ heading, functions = [], types = [] }) =>
      types[0] === heading ? [heading] : functions,
    );
    const links = names.map((name) => `[\`${name}\`](sdk/${file}#${anchorOf(name)})`);
    return `- [${title}](sdk/${file})${entryPoint === 'conclave' ? '' : `, from \`${entryPoint}\``}: ${links.join(', ')}`;
  });
  return rows.join('\n');
}

function pageText({ title, entryPoint, about, sections }: ReferencePage): string {
  return paragraphs(
    `# SDK: ${title}`,
    `From \`${entryPoint}\`. ${about} [Index](../sdk.md).`,
    ...sections.map((section) => sectionText(section, entryPoint)),
  );
}

function sectionText(section: ReferenceSection, entryPoint: string): string {
  const { heading, functions = [], as } = section;
  const types = (section.types ?? []).map(typeNamed);
  // An error's `name` only repeats that of its class.
  const isError = as === undefined && types.some(ts.isClassDeclaration);
  const members = [...membersOf(types)].filter(([name]) => !isError || name !== 'name');
  const methods = members.filter(([, all]) => as !== undefined && overloadsOf(mostSpecific(all)).length > 0);
  const fields = members.filter((member) => !methods.includes(member));
  const bare = members.filter(([, all]) => firstDocOf(all) === '').map(([name]) => name);
  if (bare.length > 0) throw new Error(`${heading}: ${bare.join(', ')} must have a doc comment`);
  const about = section.about ?? (types.length === 1 ? firstDocOf(types) : '');
  return paragraphs(
    `## ${heading}`,
    ...types.filter(ts.isClassDeclaration).map(classText),
    // A comment such as "The options of `defineTask`." only repeats the heading.
    `${namesOf(types, heading)} ${about.replace(/^(The o|O)ptions of [^.]*`\.$|^The argument of a step's function\.$/, '')}`.trim(),
    fieldList(fields),
    ...functions.map((name) => {
      const all = exportOf(entryPoint, name).declarations ?? [];
      return callText(name, all.slice(0, 1).flatMap(overloadsOf), all);
    }),
    ...methods.map(([name, all]) => callText(`${as ?? ''}.${name}`, overloadsOf(mostSpecific(all)), all)),
  );
}

/** The names under which a program imports the types of a section. */
function namesOf(types: readonly TypeDeclaration[], heading: string): string {
  const names = types.filter(isExported).map(publicNameOf);
  return names.every((name) => name === heading) ? '' : `${names.map((name) => `\`${name}\``).join(', ')}.`;
}

function classText(node: ts.ClassDeclaration): string {
  const constructors = node.members.filter(ts.isConstructorDeclaration).filter(isPublic);
  return [
    ...basesOf(node).map((base) => `Extends ${inline(typeCode(base))}.`),
    ...constructors.map((each) => inline([`new ${publicNameOf(node)}`, ...parametersCode(each)])),
  ].join(' ');
}

/** Overloads whose parameters have the same names share a line, which has the result of the first and the links of the last. */
function callText(
  name: string,
  overloads: readonly ts.SignatureDeclaration[],
  declarations: readonly ts.Node[],
): string {
  const doc = firstDocOf(declarations);
  if (doc === '') throw new Error(`${name} must have a doc comment`);
  const calls = new Map(overloads.map(parametersCode).map((code) => [plainText(code), code]));
  const lines = [...calls].map(([text, code]) => {
    const result = overloads.find((each) => plainText(parametersCode(each)) === text)?.type;
    const isVoid = result === undefined || result.kind === ts.SyntaxKind.VoidKeyword;
    return inline([name, ...code, ...(isVoid ? [] : [': ', ...typeCode(result)])]);
  });
  return paragraphs(`### ${name}`, lines.join('\\\n'), doc, ...new Set(declarations.map(exampleOf)));
}
