/** Generates the SDK's reference from declarations, doc comments and examples. `make docs` writes it. */
import ts from 'typescript';
import { codeBlock, fieldTable, firstDocOf, paragraphs, rowOf, table } from './blocks.ts';
import { referencePages, type ReferencePage, type ReferenceSection } from './contents.ts';
import {
  basesOf,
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
import { exampleOf } from './examples.ts';
import { anchorOf, OTHER_TYPES, TypeLinks } from './links.ts';
import { otherTypesPage } from './other-types.ts';
import { plainText, signatureCode, typeCode } from './type-text.ts';

/** Maps each file of docs/reference/sdk to its Markdown. Throws if a doc comment or an example is missing. */
export async function sdkPages(): Promise<Map<string, string>> {
  const links = new TypeLinks();
  const pages = new Map(referencePages.map((page) => [page.file, pageText(page, links)]));
  pages.set(OTHER_TYPES, await otherTypesPage(links));
  return new Map([...pages].map(([file, text]) => [file, `${text.replaceAll(`](${file}#`, '](#')}\n`]));
}

/** The table of pages in docs/reference/sdk.md. */
export function sdkIndex(): string {
  const rows = referencePages.map(({ file, title, entryPoint, sections }) => {
    const names = sections.flatMap(({ heading, functions = [], types = [] }) =>
      types[0] === heading ? [heading] : functions,
    );
    const links = names.map((name) => `[\`${name}\`](sdk/${file}#${anchorOf(name)})`);
    return [`\`${entryPoint}\``, `[${title}](sdk/${file})`, links.join(', ')];
  });
  return table(
    ['entry point', 'page', 'main exports'],
    [
      ...rows,
      [
        '`conclave/eslint`',
        '[Lint rules](eslint.md)',
        'a plugin for ESLint and oxlint that finds mistakes in workflows',
      ],
      ['any', `[Other types](sdk/${OTHER_TYPES})`, 'results such as `TaskView` and `StatusView`'],
    ],
  );
}

function pageText({ title, entryPoint, about, sections }: ReferencePage, links: TypeLinks): string {
  const texts = sections.map((section) => sectionText(section, entryPoint, links));
  return paragraphs(
    `# SDK: ${title}`,
    `From \`${entryPoint}\`. ${about} The [index](../sdk.md) lists the other pages.`,
    contentsOf(texts),
    ...texts,
  );
}

/** One line for each section that has calls, and one for all the others. */
function contentsOf(sections: readonly string[]): string {
  const headings = sections.map((text) =>
    [...text.matchAll(/^#+ (.+)$/gm)].map(
      ([, heading = '']) => `[${heading.replace(/^\w+\./, '')}](#${anchorOf(heading)})`,
    ),
  );
  const lines = headings.flatMap(([section = '', ...calls]) =>
    calls.length === 0 ? [] : `- ${section}: ${calls.join(', ')}`,
  );
  const tables = headings.filter(({ length }) => length === 1).flat();
  return [...lines, ...(tables.length === 0 ? [] : [`- Types: ${tables.join('; ')}`])].join('\n');
}

function sectionText(section: ReferenceSection, entryPoint: string, links: TypeLinks): string {
  const { heading, functions = [], as } = section;
  const types = (section.types ?? []).map(typeNamed);
  // An error's `name` only repeats that of its class.
  const isError = as === undefined && types.some(ts.isClassDeclaration);
  const members = [...membersOf(types)].filter(([name]) => !isError || name !== 'name');
  const methods = members.filter(([, all]) => as !== undefined && overloadsOf(mostSpecific(all)).length > 0);
  const fields = members.filter((member) => !methods.includes(member)).map(rowOf);
  const bare = fields.filter(({ meaning }) => meaning === '').map(({ name }) => name);
  if (bare.length > 0) throw new Error(`${heading}: ${bare.join(', ')} must have a doc comment`);
  return paragraphs(
    `## ${heading}`,
    namesOf(types, heading),
    ...types.filter(ts.isClassDeclaration).map((type) => classText(type, links)),
    section.about ?? (types.length === 1 ? firstDocOf(types) : ''),
    fieldTable(fields, links),
    ...functions.map((name) => {
      const all = exportOf(entryPoint, name).declarations ?? [];
      return callText(name, all.slice(0, 1).flatMap(overloadsOf), firstDocOf(all), links);
    }),
    ...methods.map(([name, all]) =>
      callText(`${as ?? ''}.${name}`, overloadsOf(mostSpecific(all)), firstDocOf(all), links),
    ),
  );
}

/** The names under which a program imports the types of a section. */
function namesOf(types: readonly TypeDeclaration[], heading: string): string {
  const names = types.filter(isExported).map(publicNameOf);
  return names.every((name) => name === heading)
    ? ''
    : `${names.length === 1 ? 'Type' : 'Types'}: ${names.map((name) => `\`${name}\``).join(', ')}.`;
}

function classText(node: ts.ClassDeclaration, links: TypeLinks): string {
  const name = publicNameOf(node);
  const lines = [
    ...basesOf(node).map((base) => [`class ${name} extends `, ...typeCode(base)]),
    ...node.members
      .filter(ts.isConstructorDeclaration)
      .filter(isPublic)
      .map((each) => signatureCode(`new ${name}`, each)),
  ];
  return paragraphs(codeBlock(lines.map(plainText).join('\n')), links.below(lines));
}

function callText(
  name: string,
  overloads: readonly ts.SignatureDeclaration[],
  doc: string,
  links: TypeLinks,
): string {
  if (doc === '') throw new Error(`${name} must have a doc comment`);
  const signatures = overloads.map((overload) => signatureCode(name, overload));
  const example = exampleOf(name);
  return paragraphs(
    `### ${name}`,
    codeBlock([...new Set(signatures.map(plainText))].join('\n')),
    links.below(signatures),
    doc,
    example === undefined ? '' : `With [the shared setup](../sdk.md#examples):\n\n${codeBlock(example)}`,
  );
}
