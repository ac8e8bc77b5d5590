/** The package's declarations, as the compiler sees them. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import ts from 'typescript';

export type TypeDeclaration = ts.InterfaceDeclaration | ts.ClassDeclaration | ts.TypeAliasDeclaration;
export type MemberDeclaration = ts.TypeElement | ts.ClassElement;

export const root: string = join(import.meta.dirname, '..', '..');
const manifest = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as {
  exports: Record<string, { 'conclave-source'?: string }>;
};
/** The lint plugin has a page of its own, which `test/eslint/linters.test.ts` holds to its rules. */
const entryFiles = new Map<string, string>(
  Object.entries(manifest.exports).flatMap(([path, { 'conclave-source': source }]) =>
    path === './eslint' || source === undefined
      ? []
      : [[`conclave${path.slice(1)}`, join(root, source)] as const],
  ),
);
export const program: ts.Program = ts.createProgram([...entryFiles.values()], {
  module: ts.ModuleKind.NodeNext,
  strict: true,
  types: [],
  lib: ['lib.es2026.d.ts'],
});
export const checker: ts.TypeChecker = program.getTypeChecker();
export const entryPoints: readonly string[] = [...entryFiles.keys()];

export function moduleOf(entryPoint: string): ts.Symbol {
  const file = program.getSourceFile(entryFiles.get(entryPoint) ?? '');
  const symbol = file === undefined ? undefined : checker.getSymbolAtLocation(file);
  if (symbol === undefined) throw new Error(`${entryPoint} is not an entry point`);
  return symbol;
}

export function exportOf(entryPoint: string, name: string): ts.Symbol {
  const symbol = checker.tryGetMemberInModuleExports(name, moduleOf(entryPoint));
  if (symbol === undefined) throw new Error(`${entryPoint} does not export ${name}`);
  return resolved(symbol);
}

/** A type that two entry points export is listed twice. */
export const exportedTypes = entryPoints.flatMap((entryPoint) =>
  checker.getExportsOfModule(moduleOf(entryPoint)).flatMap((symbol) => {
    const node = ownTypeOf(symbol);
    return node === undefined ? [] : [{ entryPoint, name: symbol.name, node }];
  }),
);
const ownTypes = program.getSourceFiles().flatMap((file) => file.statements.filter(isOwnType));

/** The exported type of this name, or else a private one. Among several of those, the one in `src/sdk` counts. */
export function typeNamed(name: string): TypeDeclaration {
  const exported = exportedTypes.find((each) => each.name === name);
  if (exported !== undefined) return exported.node;
  const all = ownTypes.filter((each) => each.name?.text === name);
  const [node, other] =
    all.length > 1 ? all.filter((each) => each.getSourceFile().fileName.includes('/src/sdk/')) : all;
  if (node === undefined || other !== undefined) throw new Error(`${name} must name exactly one type`);
  return node;
}

export function isExported(type: TypeDeclaration): boolean {
  return exportedTypes.some(({ node }) => node === type);
}

/** An entry point may export a type under another name than its own. */
export function publicNameOf(node: TypeDeclaration): string {
  return exportedTypes.find((each) => each.node === node)?.name ?? node.name?.text ?? '';
}

/** Undefined for a type parameter, and for a type of the platform or of a dependency. */
export function ownTypeOf(symbol: ts.Symbol | undefined): TypeDeclaration | undefined {
  return symbol === undefined ? undefined : resolved(symbol).declarations?.find(isOwnType);
}

/** The public members that these types declare, each with all its declarations in order. */
export function membersOf(types: readonly TypeDeclaration[]): Map<string, MemberDeclaration[]> {
  const members = new Map<string, MemberDeclaration[]>();
  for (const member of types.flatMap(declaredIn)) {
    const { name } = member;
    if (name === undefined || !(ts.isIdentifier(name) || ts.isStringLiteral(name)) || !isPublic(member))
      continue;
    members.set(name.text, [...(members.get(name.text) ?? []), member]);
  }
  return members;
}

export function isPublic(node: ts.Declaration): boolean {
  const hidden = ts.ModifierFlags.NonPublicAccessibilityModifier | ts.ModifierFlags.Static;
  return (ts.getCombinedModifierFlags(node) & hidden) === 0 && tagOf(node, 'internal') === undefined;
}

/** The overloads of a function, a method, or a field that holds a function. Empty for any other field. */
export function overloadsOf(node: ts.Node): ts.SignatureDeclaration[] {
  const type = checker.getTypeAtLocation(node).getNonNullableType();
  return type.getCallSignatures().map((signature) => signature.getDeclaration());
}

export function docOf(node: ts.Node): string {
  const [doc] = ts.getJSDocCommentsAndTags(node).filter(ts.isJSDoc);
  const deprecation = tagOf(node, 'deprecated');
  const note =
    deprecation === undefined
      ? ''
      : ` **Deprecated.** ${ts.getTextOfJSDocComment(deprecation.comment) ?? ''}`;
  return shortened(`${ts.getTextOfJSDocComment(doc?.comment) ?? ''}${note}`);
}

/** The code block in a doc comment, with its fences. Empty if there is none. */
export function exampleOf(node: ts.Node): string {
  const [doc] = ts.getJSDocCommentsAndTags(node).filter(ts.isJSDoc);
  return /```.*?```/s.exec(ts.getTextOfJSDocComment(doc?.comment) ?? '')?.[0] ?? '';
}

/** A doc comment without its example, the call with which it begins, and what the `?` of an optional field says already. */
export function shortened(doc: string): string {
  return doc
    .replaceAll(/\s*(```.*?```|Default\s+none\.|Absent\s+if\s+there\s+(are|is|were)\s+none\.)/gs, '')
    .replace(/^`\w+\([\w, ]*\)`\s+(\w)/, (_, letter: string) => letter.toUpperCase())
    .trim();
}

function tagOf(node: ts.Node, name: string): ts.JSDocTag | undefined {
  return ts.getJSDocTags(node).find(({ tagName }) => tagName.text === name);
}

/** Of an alias such as `Base & { … }`, these are the members between the braces. */
function declaredIn(node: TypeDeclaration): readonly MemberDeclaration[] {
  if (!ts.isTypeAliasDeclaration(node)) return node.members;
  const parts: readonly ts.TypeNode[] = ts.isIntersectionTypeNode(node.type) ? node.type.types : [node.type];
  return parts.filter(ts.isTypeLiteralNode).flatMap(({ members }) => [...members]);
}

function isOwnType(node: ts.Node): node is TypeDeclaration {
  const isType =
    ts.isInterfaceDeclaration(node) || ts.isClassDeclaration(node) || ts.isTypeAliasDeclaration(node);
  return isType && !node.getSourceFile().isDeclarationFile;
}

function resolved(symbol: ts.Symbol): ts.Symbol {
  return (symbol.flags & ts.SymbolFlags.Alias) === 0 ? symbol : checker.getAliasedSymbol(symbol);
}

/** Of the declarations of one member, the first that no other overrides. */
export function mostSpecific(declarations: readonly MemberDeclaration[]): MemberDeclaration {
  return declarations.reduce((best, each) => (inherits(each.parent, best.parent) ? each : best));
}

export function basesOf(node: ts.Node): ts.ExpressionWithTypeArguments[] {
  const clauses =
    ts.isInterfaceDeclaration(node) || ts.isClassDeclaration(node) ? node.heritageClauses : undefined;
  return [...(clauses?.find(({ token }) => token === ts.SyntaxKind.ExtendsKeyword)?.types ?? [])];
}

/** This also follows a base such as `Omit<Ancestor, 'step'>`. */
function inherits(node: ts.Node, ancestor: ts.Node): boolean {
  const leadsThere = (part: ts.Node): boolean => {
    const base = ts.isIdentifier(part) ? ownTypeOf(checker.getSymbolAtLocation(part)) : undefined;
    return base === undefined
      ? part.forEachChild(leadsThere) === true
      : base === ancestor || inherits(base, ancestor);
  };
  return basesOf(node).some(leadsThere);
}
