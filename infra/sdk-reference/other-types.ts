/** The page of the types that have no section elsewhere: exported ones, and those that a signature or another type mentions. */
import { pathToFileURL } from 'node:url';
import ts from 'typescript';
import { codeBlock, fieldTable, paragraphs, rowOf, type FieldRow } from './blocks.ts';
import {
  basesOf,
  checker,
  docOf,
  exportedTypes,
  isExported,
  membersOf,
  overloadsOf,
  publicNameOf,
  resolved,
  type TypeDeclaration,
} from './declarations.ts';
import type { TypeLinks } from './links.ts';
import {
  computedCode,
  dependsOnConstant,
  isComputed,
  plainText,
  signatureCode,
  typeCode,
} from './type-text.ts';

interface ObjectSchema {
  readonly properties?: Readonly<Record<string, { readonly description?: string }>>;
}

/** Call it after the other pages have made their links. */
export async function otherTypesPage(links: TypeLinks): Promise<string> {
  // The lower-level types of a simulation would bring in the whole runtime.
  for (const { entryPoint, node } of exportedTypes) if (entryPoint !== 'conclave/testing') links.to(node);
  const sections: string[] = [];
  // A section can link further types, which this loop then reaches too.
  for (const type of links.others) {
    const origins = exportedTypes
      .filter(({ node }) => node === type)
      .map(({ entryPoint }) => `\`${entryPoint}\``);
    const origin = origins.length === 0 ? 'Not exported.' : `From ${origins.join(' and ')}.`;
    sections.push(
      paragraphs(`## ${publicNameOf(type)}`, `${origin} ${docOf(type)}`, await definitionOf(type, links)),
    );
  }
  return paragraphs(
    '# SDK: Other types',
    'Results, and the other types that the pages of the [SDK reference](../sdk.md) link to, in alphabetical order.',
    ...sections.toSorted((a, b) => (a.toLowerCase() < b.toLowerCase() ? -1 : 1)),
  );
}

async function definitionOf(node: TypeDeclaration, links: TypeLinks): Promise<string> {
  if (!ts.isTypeAliasDeclaration(node)) {
    const bases = basesOf(node).map((base) => links.inline(typeCode(base)));
    const calls = overloadsOf(node).map((overload) => signatureCode('', overload));
    return paragraphs(
      bases.length === 0 ? '' : `Extends ${bases.join(', ')}.`,
      codeBlock(calls.map(plainText).join('\n')),
      links.below(calls),
      fieldTable([...membersOf([node])].map(rowOf), links),
    );
  }
  if (isComputed(node)) return 'The compiler computes it from its type arguments.';
  // A public name for a private type shows that type, and not a link to it.
  const [target, ...rest] = typeCode(node.type);
  if (typeof target === 'object' && target !== node && rest.length === 0 && !isExported(target))
    return await definitionOf(target, links);
  const type = checker.getTypeAtLocation(node);
  const hasFields = !type.isUnion() && type.getProperties().length > 0;
  const isDerived = dependsOnConstant(node.type) || (hasFields && ts.isIndexedAccessTypeNode(node.type));
  if (!isDerived) return alternativesOf(node.type, links);
  return hasFields ? fieldTable(await schemaRowsOf(node), links) : links.inline(computedCode(type));
}

function alternativesOf(type: ts.TypeNode, links: TypeLinks): string {
  if (!ts.isUnionTypeNode(type) || !type.types.some(ts.isTypeLiteralNode))
    return links.inline(typeCode(type));
  return paragraphs('One of:', type.types.map((each) => `- ${links.inline(typeCode(each))}`).join('\n'));
}

/** A type such as `Shown<typeof TaskViewSchema>` has the descriptions and the order of its fields in that JSON Schema. */
async function schemaRowsOf(node: ts.TypeAliasDeclaration): Promise<FieldRow[]> {
  const { properties = {} } = await schemaIn(node.type);
  const order = Object.keys(properties);
  return checker
    .getTypeAtLocation(node)
    .getProperties()
    .toSorted((a, b) => order.indexOf(a.name) - order.indexOf(b.name))
    .map((field) => ({
      name: (field.flags & ts.SymbolFlags.Optional) === 0 ? field.name : `${field.name}?`,
      type: computedCode(checker.getTypeOfSymbol(field)),
      meaning:
        properties[field.name]?.description?.replaceAll('<', '\\<') ??
        ts.displayPartsToString(field.getDocumentationComment(checker)),
    }));
}

async function schemaIn(type: ts.TypeNode): Promise<ObjectSchema> {
  const queryIn = (node: ts.Node): ts.TypeQueryNode | undefined =>
    ts.isTypeQueryNode(node) ? node : node.forEachChild(queryIn);
  const name = queryIn(type)?.exprName;
  const symbol = name === undefined ? undefined : checker.getSymbolAtLocation(name);
  if (symbol === undefined) return {};
  const { name: constant, valueDeclaration = type } = resolved(symbol);
  const url = pathToFileURL(valueDeclaration.getSourceFile().fileName);
  return ((await import(url.href)) as Record<string, ObjectSchema>)[constant] ?? {};
}
