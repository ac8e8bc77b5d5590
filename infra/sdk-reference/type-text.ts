/** Prints types for people. docs/reference/sdk.md lists what is left out of them, under "How to read a signature". */
import ts from 'typescript';
import {
  checker,
  exportedTypes,
  isExported,
  ownTypeOf,
  publicNameOf,
  type MemberDeclaration,
  type TypeDeclaration,
} from './declarations.ts';

/** Code in which the package's own types stand for their names, so that they can become links. */
export type LinkedCode = readonly (string | TypeDeclaration)[];

const TYPE_ARGUMENTS_MAX = 2;
const INLINE_LENGTH_MAX = 60;
const LINE_LENGTH_MAX = 100;

export function plainText(code: LinkedCode): string {
  return code.map((part) => (typeof part === 'string' ? part : publicNameOf(part))).join('');
}

export function signatureCode(name: string, node: ts.SignatureDeclaration): LinkedCode {
  const parameters = parametersOf(node);
  const result = node.type === undefined ? [] : [': ', ...typeCode(node.type)];
  const line = [name, '(', ...joined(parameters, ', '), ')', ...result];
  if (plainText(line).length <= LINE_LENGTH_MAX || parameters.length === 0) return line;
  return [name, '(\n  ', ...joined(parameters, ',\n  '), ',\n)', ...result];
}

export function isOptional(node: ts.Node): boolean {
  if (ts.isParameter(node) && node.initializer !== undefined) return true;
  return 'questionToken' in node && node.questionToken !== undefined;
}

/** The type of a member or parameter. */
export function valueCode(node: MemberDeclaration | ts.ParameterDeclaration): LinkedCode {
  if (ts.isMethodSignature(node) || ts.isMethodDeclaration(node)) return arrowCode(node);
  const { type } = node as { readonly type?: ts.TypeNode };
  if (type === undefined) return computedCode(checker.getTypeAtLocation(node));
  if (!isOptional(node) || !ts.isUnionTypeNode(type)) return typeCode(type);
  const defined = type.types.filter(({ kind }) => kind !== ts.SyntaxKind.UndefinedKeyword);
  const bare = defined.map((each) =>
    defined.length === 1 && ts.isParenthesizedTypeNode(each) ? each.type : each,
  );
  return unionOf(
    bare.map((each) =>
      bare.length > 1 && isMethodType(each) ? ['(', ...typeCode(each), ')'] : typeCode(each),
    ),
  );
}

/** Whether it stands for a method, and so is printed as an arrow, which needs parentheses in a union. */
function isMethodType(node: ts.TypeNode): boolean {
  const field = ts.isIndexedAccessTypeNode(node) ? fieldAt(node) : undefined;
  return field !== undefined && ts.isMethodSignature(field);
}

/** A type as its source spells it. */
export function typeCode(node: ts.TypeNode): LinkedCode {
  if (ts.isTypeReferenceNode(node)) return referenceCode(node.typeName, node.typeArguments);
  if (ts.isExpressionWithTypeArguments(node)) return referenceCode(node.expression, node.typeArguments);
  if (ts.isFunctionTypeNode(node)) return arrowCode(node);
  if (ts.isUnionTypeNode(node)) return unionOf(node.types.map(typeCode));
  if (ts.isConditionalTypeNode(node)) return unionOf([node.trueType, node.falseType].map(typeCode));
  if (ts.isTypeOperatorNode(node) && node.operator === ts.SyntaxKind.ReadonlyKeyword)
    return typeCode(node.type);
  if (ts.isTypeLiteralNode(node)) return ['{ ', ...joined(node.members.map(fieldCode), '; '), ' }'];
  const field =
    ts.isIndexedAccessTypeNode(node) && (isWholeValue(node) || ts.isTypeAliasDeclaration(node.parent))
      ? fieldAt(node)
      : undefined;
  if (field !== undefined) return valueCode(field);
  // The reader cannot look up a constant, so `(typeof kinds)[number]` is printed as what it yields.
  if (dependsOnConstant(node)) return computedCode(checker.getTypeFromTypeNode(node));
  return sourceCode(node);
}

/** A type that has no readable source. An object without a name shows only the names of its fields. */
export function computedCode(type: ts.Type): LinkedCode {
  const flags = ts.TypeFormatFlags.UseSingleQuotesForStringLiteralType;
  if (type.isUnion()) {
    const isBoolean = type.types.filter(isBooleanLiteral).length === 2;
    const parts = type.types
      .filter((each) => (each.flags & ts.TypeFlags.Undefined) === 0)
      .map((each) => (isBoolean && isBooleanLiteral(each) ? ['boolean'] : computedCode(each)));
    // The compiler's own order depends on which types it has met before.
    return unionOf(parts.toSorted((a, b) => (sortKeyOf(a) < sortKeyOf(b) ? -1 : 1)));
  }
  if ((type.flags & ts.TypeFlags.StructuredType) === 0 || type.getCallSignatures().length > 0)
    return [checker.typeToString(type, undefined, flags)];
  const item = type.getNumberIndexType();
  if (item !== undefined)
    return item.isUnion() ? ['(', ...computedCode(item), ')[]'] : [...computedCode(item), '[]'];
  const value = type.getStringIndexType();
  if (value !== undefined) return ['Record<string, ', ...computedCode(value), '>'];
  const named =
    ownTypeOf(type.getSymbol()) ??
    exportedTypes.find(({ node }) => checker.getTypeAtLocation(node) === type)?.node;
  return [
    named ??
      `{ ${type
        .getProperties()
        .map(({ name }) => name)
        .toSorted()
        .join(', ')} }`,
  ];
}

export function dependsOnConstant(node: ts.Node): boolean {
  return ts.isTypeQueryNode(node) || ts.forEachChild(node, dependsOnConstant) === true;
}

/** Whether it is a conditional or mapped type with parameters, whose source would tell a reader little. */
export function isComputed(type: TypeDeclaration): boolean {
  const computes = (node: ts.Node): boolean =>
    ts.isConditionalTypeNode(node) || ts.isMappedTypeNode(node) || node.forEachChild(computes) === true;
  return ts.isTypeAliasDeclaration(type) && type.typeParameters !== undefined && computes(type.type);
}

/** The member of one of the package's interfaces that a type such as `TaskOptions['backoff']` stands for. */
function fieldAt({ objectType, indexType }: ts.IndexedAccessTypeNode): ts.TypeElement | undefined {
  const name = indexType.getText().replaceAll("'", '');
  const field = checker
    .getTypeFromTypeNode(objectType)
    .getProperty(name)
    ?.declarations?.find(ts.isTypeElement);
  return field?.getSourceFile().isDeclarationFile === false ? field : undefined;
}

function referenceCode(name: ts.Node, given: readonly ts.TypeNode[] = []): LinkedCode {
  const [first] = given;
  if (
    first !== undefined &&
    ['Readonly', 'NoInfer', 'WithOpenValues', 'WithStrict', 'Brand'].includes(name.getText())
  )
    return typeCode(first);
  const symbol = checker.getSymbolAtLocation(name);
  const bound = symbol?.declarations?.find(ts.isTypeParameterDeclaration)?.constraint;
  // The bound of a type parameter says what may be passed, which its name does not.
  if (bound !== undefined && isWholeValue(name.parent))
    return ts.isParameter(name.parent.parent)
      ? [`${name.getText()} extends `, ...typeCode(bound)]
      : typeCode(bound);
  const own = ownTypeOf(symbol);
  const alias = own !== undefined && ts.isTypeAliasDeclaration(own) && !isExported(own) ? own : undefined;
  // A short private alias is not worth a click.
  if (
    alias !== undefined &&
    alias.typeParameters === undefined &&
    isWholeValue(name.parent) &&
    !ts.isFunctionTypeNode(alias.type) &&
    !dependsOnConstant(alias.type) &&
    alias.type.getWidth() <= INLINE_LENGTH_MAX
  )
    return typeCode(alias.type);
  // Without its type arguments, the name of a private function type would not say what the function gets.
  if (
    alias !== undefined &&
    ts.isFunctionTypeNode(alias.type) &&
    ts.isParameter(name.parent.parent) &&
    given.length > TYPE_ARGUMENTS_MAX
  ) {
    const names = alias.typeParameters?.map((parameter) => parameter.name.text) ?? [];
    return typeCode(alias.type).flatMap((part) => {
      const argument = typeof part === 'string' ? given[names.indexOf(part)] : undefined;
      return argument === undefined ? [part] : typeCode(argument);
    });
  }
  const head = own === undefined || (alias !== undefined && isComputed(alias)) ? name.getText() : own;
  if (given.length === 0) return [head];
  return given.length > TYPE_ARGUMENTS_MAX
    ? [head, '<…>']
    : [head, '<', ...joined(given.map(typeCode), ', '), '>'];
}

/** Whether the node is the type of a parameter or field, or one of its alternatives. */
function isWholeValue({ parent }: ts.Node): boolean {
  return ts.isUnionTypeNode(parent)
    ? isWholeValue(parent)
    : ts.isParameter(parent) || ts.isPropertySignature(parent);
}

function parametersOf(node: ts.SignatureDeclaration): LinkedCode[] {
  return node.parameters.flatMap((parameter): LinkedCode[] => {
    const { name, type, dotDotDotToken } = parameter;
    if (name.getText() === 'this') return [];
    const pair = type !== undefined && ts.isTypeReferenceNode(type) ? valueAndOptionsOf(type) : undefined;
    if (pair !== undefined) return pair;
    const label = `${dotDotDotToken === undefined ? '' : '...'}${ts.isIdentifier(name) || !isOptional(parameter) ? name.getText() : 'options'}`;
    return [[label, isOptional(parameter) ? '?: ' : ': ', ...valueCode(parameter)]];
  });
}

/** Two types of rest parameter stand for a value and options. Their last type parameter is the type of the options. */
function valueAndOptionsOf({ typeName, typeArguments }: ts.TypeReferenceNode): LinkedCode[] | undefined {
  const value = { PayloadOf: 'payload: Input', CallParameters: 'argument: Argument' }[typeName.getText()];
  const declared = ownTypeOf(checker.getSymbolAtLocation(typeName))?.typeParameters ?? [];
  const options = typeArguments?.[declared.length - 1] ?? declared.at(-1)?.default;
  return value === undefined || options === undefined
    ? undefined
    : [[value], ['options?: ', ...typeCode(options)]];
}

function arrowCode(node: ts.SignatureDeclaration): LinkedCode {
  return [
    '(',
    ...joined(parametersOf(node), ', '),
    ') => ',
    ...(node.type === undefined ? ['void'] : typeCode(node.type)),
  ];
}

function fieldCode(member: ts.TypeElement): LinkedCode {
  if (member.name === undefined) return sourceCode(member);
  return [member.name.getText(), isOptional(member) ? '?: ' : ': ', ...valueCode(member)];
}

/** The node's source on one line, with the types inside it printed by `typeCode`. */
function sourceCode(node: ts.Node): LinkedCode {
  const { text } = node.getSourceFile();
  const code: LinkedCode[] = [];
  let from = node.getStart();
  const copyUpTo = (end: number): void => {
    code.push([
      text
        .slice(from, end)
        .replaceAll(/(\s|\/\*.*?\*\/)+/gs, ' ')
        .replaceAll(/-?readonly |;(?= }$|$)/g, ''),
    ]);
  };
  const visit = (child: ts.Node): void => {
    if (!ts.isTypeNode(child)) return child.forEachChild(visit);
    copyUpTo(child.getStart());
    code.push(typeCode(child));
    from = child.end;
  };
  node.forEachChild(visit);
  copyUpTo(node.end);
  return code.flat();
}

function unionOf(parts: readonly LinkedCode[]): LinkedCode {
  const distinct = new Map(parts.map((part) => [plainText(part), part]));
  if (distinct.size > 1) distinct.delete('never');
  return joined([...distinct.values()], ' | ');
}

export function joined(parts: readonly LinkedCode[], separator: string): LinkedCode {
  return parts.flatMap((part, index) => (index === 0 ? part : [separator, ...part]));
}

function isBooleanLiteral({ flags }: ts.Type): boolean {
  return (flags & ts.TypeFlags.BooleanLiteral) !== 0;
}

/** Puts `null` last. */
function sortKeyOf(code: LinkedCode): string {
  return plainText(code).replace(/^null$/, '~');
}
