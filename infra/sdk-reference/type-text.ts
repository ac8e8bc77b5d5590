/** Prints types for people. docs/reference/sdk.md lists what is left out of them, under "How to read a signature". */
import ts from 'typescript';
import { checker, ownTypeOf, publicNameOf, type MemberDeclaration } from './declarations.ts';
import { targetOf, type LinkedCode } from './links.ts';

/** A longer alias is printed by its name. */
const INLINE_LENGTH_MAX = 70;
/** Each of these types of a rest parameter stands for a value, and for options whose type is its last type parameter. */
const valueNames: Readonly<Record<string, string>> = { PayloadOf: 'payload', CallParameters: 'argument' };
const wrappers = new Set(['Readonly', 'NoInfer', 'WithOpenValues', 'Brand']);

export function plainText(code: LinkedCode): string {
  return code.map((part) => (typeof part === 'string' ? part : part.text)).join('');
}

/** The parameters by name, each linked to the section of its type. */
export function parametersCode(node: ts.SignatureDeclaration): LinkedCode {
  return ['(', ...joined(node.parameters.flatMap(parameterCodes), ', '), ')'];
}

function isOptional(node: ts.Node): boolean {
  if (ts.isParameter(node) && node.initializer !== undefined) return true;
  return 'questionToken' in node && node.questionToken !== undefined;
}

/** The type of a member or parameter. */
export function valueCode(node: MemberDeclaration | ts.ParameterDeclaration): LinkedCode {
  if (ts.isMethodSignature(node) || ts.isMethodDeclaration(node)) return arrowCode(node);
  const { type } = node as { readonly type?: ts.TypeNode };
  if (type === undefined) return computedCode(node);
  if (!isOptional(node) || !ts.isUnionTypeNode(type)) return typeCode(type);
  const [only, other] = type.types.filter(({ kind }) => kind !== ts.SyntaxKind.UndefinedKeyword);
  if (only !== undefined && other === undefined)
    return typeCode(ts.isParenthesizedTypeNode(only) ? only.type : only);
  return unionOf(type.types.map(typeCode).filter((code) => plainText(code) !== 'undefined'));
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
  if (ts.isTypeLiteralNode(node) && node.members.every(({ name }) => name !== undefined))
    return [`{ ${node.members.map((each) => labelOf(each.name?.getText() ?? '', each)).join(', ')} }`];
  const field = ts.isIndexedAccessTypeNode(node) ? fieldAt(node) : undefined;
  if (field !== undefined) return valueCode(field);
  // The reader cannot look up a constant, so `(typeof kinds)[number]` is printed as what it yields.
  return dependsOnConstant(node) ? computedCode(node) : sourceCode(node);
}

/** What a short alias stands for. Undefined for any other type. */
export function aliasCode(node: ts.Node): LinkedCode | undefined {
  if (!ts.isTypeAliasDeclaration(node)) return undefined;
  if (node.typeParameters !== undefined && !ts.isFunctionTypeNode(node.type)) return undefined;
  const type = checker.getTypeAtLocation(node);
  if (dependsOnConstant(node.type) && !(type.isUnion() && type.types.every((each) => each.isLiteral())))
    return undefined;
  const code = typeCode(node.type);
  const text = plainText(code);
  return text.length <= INLINE_LENGTH_MAX && /\W/.test(text) ? code : undefined;
}

export function labelOf(name: string, node: ts.Node): string {
  return isOptional(node) ? `${name}?` : name;
}

function unionOf(parts: readonly LinkedCode[]): LinkedCode {
  const distinct = new Map(parts.map((part) => [plainText(part), part]));
  if (distinct.size > 1) distinct.delete('never');
  return joined([...distinct.values()], ' | ');
}

/** A type that has no readable source. The compiler's order of a union depends on which types it has met before, so it is sorted. */
function computedCode(node: ts.Node): LinkedCode {
  const type = checker.getTypeAtLocation(node);
  const text = checker.typeToString(type, undefined, ts.TypeFormatFlags.UseSingleQuotesForStringLiteralType);
  if (!type.isUnion() || !type.types.every((each) => each.isStringLiteral())) return [text];
  return [
    type.types
      .map(({ value }) => `'${value}'`)
      .toSorted()
      .join(' | '),
  ];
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

function dependsOnConstant(node: ts.Node): boolean {
  return ts.isTypeQueryNode(node) || ts.forEachChild(node, dependsOnConstant) === true;
}

function referenceCode(name: ts.Node, given: readonly ts.TypeNode[] = []): LinkedCode {
  const [first] = given;
  if (first !== undefined && wrappers.has(name.getText())) return typeCode(first);
  const symbol = checker.getSymbolAtLocation(name);
  const isWhole = ts.isParameter(name.parent.parent) || ts.isPropertySignature(name.parent.parent);
  // The bound of a type parameter says what may be passed, which its name does not.
  const bound = symbol?.declarations?.find(ts.isTypeParameterDeclaration)?.constraint;
  if (bound !== undefined && isWhole) return typeCode(bound);
  const own = ownTypeOf(symbol);
  const target = own === undefined ? undefined : targetOf(own);
  const inlined = own !== undefined && target === undefined && isWhole ? aliasCode(own) : undefined;
  if (inlined !== undefined) return inlined;
  const text = own === undefined ? name.getText() : publicNameOf(own);
  const head = target === undefined ? text : { text, target };
  const isBare = first === undefined || (own !== undefined && ts.isTypeLiteralNode(first));
  return isBare || given.length > (own === undefined ? 2 : 1)
    ? [head]
    : [head, '<', ...joined(given.map(typeCode), ', '), '>'];
}

function parameterCodes(parameter: ts.ParameterDeclaration): LinkedCode[] {
  const { name, type, dotDotDotToken } = parameter;
  if (name.getText() === 'this') return [];
  if (type !== undefined && ts.isTypeReferenceNode(type) && type.typeName.getText() in valueNames) {
    const declared = ownTypeOf(checker.getSymbolAtLocation(type.typeName))?.typeParameters ?? [];
    const options = type.typeArguments?.[declared.length - 1] ?? declared.at(-1)?.default;
    const value = valueNames[type.typeName.getText()] ?? '';
    return [[value], linked('options?', options === undefined ? [] : typeCode(options))];
  }
  const code = valueCode(parameter);
  // A callback is shown by its own parameters.
  if (code[0] === '(' && code.includes(' => ')) return [[...code.slice(0, code.indexOf(' => ')), ' => …']];
  const label = labelOf(
    ts.isIdentifier(name) || !isOptional(parameter) ? name.getText() : 'options',
    parameter,
  );
  return [linked(dotDotDotToken === undefined ? label : `...${label}`, code)];
}

/** The text, with the first link of the type. */
function linked(text: string, type: LinkedCode): LinkedCode {
  const link = type.find((part) => typeof part !== 'string');
  return [link === undefined ? text : { ...link, text }];
}

function arrowCode(node: ts.SignatureDeclaration): LinkedCode {
  return [...parametersCode(node), ' => ', ...(node.type === undefined ? ['void'] : typeCode(node.type))];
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

function joined(parts: readonly LinkedCode[], separator: string): LinkedCode {
  return parts.flatMap((part, index) => (index === 0 ? part : [separator, ...part]));
}
