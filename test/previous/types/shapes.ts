/** Reads the parts of a type that a program can depend on. */
import ts from 'typescript';
import type { Substitution } from './generics.ts';

export function alternativesOf(type: ts.Type): readonly ts.Type[] {
  return type.isUnion() ? type.types : [type];
}

/** The type without its brands, or undefined for an object. */
export function primitiveOf(type: ts.Type): ts.Type | undefined {
  return (type.isIntersection() ? type.types : [type]).find(
    ({ flags }) => (flags & ts.TypeFlags.Object) === 0,
  );
}

/** The public members by name. Each release declares its own unique symbols, so those are shared by their names. */
export function membersOf(type: ts.Type): Map<string, ts.Symbol> {
  const members = type.getProperties().filter(({ name, valueDeclaration }) => {
    const modifiers = valueDeclaration === undefined ? 0 : ts.getCombinedModifierFlags(valueDeclaration);
    return !name.startsWith('#') && name !== 'prototype' && (modifiers & ts.ModifierFlags.Private) === 0;
  });
  return new Map(members.map((member) => [member.name.replace(/^__@(\w+).*/, '[$1]'), member]));
}

export function isOptional(member: ts.Symbol): boolean {
  return (member.flags & ts.SymbolFlags.Optional) !== 0;
}

/** With `exactOptionalPropertyTypes`, being optional is not enough. The compiler has a second `undefined` for a missing member. */
export function takesUndefined(checker: ts.TypeChecker, member: ts.Symbol): boolean {
  const wide = [checker.getUndefinedType(), checker.getUnknownType(), checker.getAnyType()];
  return alternativesOf(checker.getTypeOfSymbol(member)).some((each) => wide.includes(each));
}

export function symbolOf(type: ts.Type): ts.Symbol | undefined {
  return type.aliasSymbol ?? type.getSymbol();
}

/** The generic interface, class or tuple of which the type is an instance. */
export function targetOf(type: ts.Type): ts.GenericType | undefined {
  const isReference =
    primitiveOf(type) === undefined && ((type as ts.ObjectType).objectFlags & ts.ObjectFlags.Reference) !== 0;
  return isReference ? (type as ts.TypeReference).target : undefined;
}

export function argumentsOf(checker: ts.TypeChecker, type: ts.Type): readonly ts.Type[] {
  const count = targetOf(type)?.typeParameters?.length;
  return count === undefined ? [] : checker.getTypeArguments(type as ts.TypeReference).slice(0, count);
}

/** Whether two objects are different cases of a union, because a member such as `type` has another literal in each. */
export function areOtherCases(checker: ts.TypeChecker, one: ts.Type, other: ts.Type): boolean {
  return one.getProperties().some((member) => {
    const tag = checker.getTypeOfSymbol(member);
    const counterpart = tag.isStringLiteral() ? other.getProperty(member.name) : undefined;
    return (
      counterpart !== undefined && !checker.isTypeAssignableTo(tag, checker.getTypeOfSymbol(counterpart))
    );
  });
}

export interface Parameter {
  readonly type: ts.Type;
  readonly isRequired: boolean;
}

/** A rest parameter gives the elements of its tuple, or one optional element of its array. */
export function parametersOf(
  checker: ts.TypeChecker,
  signature: ts.Signature,
  substitute: Substitution,
): Parameter[] {
  return signature.parameters.flatMap((parameter) => {
    const type = substitute(checker.getTypeOfSymbol(parameter));
    const declaration = parameter.valueDeclaration as ts.ParameterDeclaration | undefined;
    if (declaration?.dotDotDotToken === undefined || targetOf(type) === undefined)
      return [{ type, isRequired: declaration?.questionToken === undefined }];
    const required = checker.isTupleType(type) ? (targetOf(type) as ts.TupleType).minLength : 0;
    return argumentsOf(checker, type).map((element, i) => ({ type: element, isRequired: i < required }));
  });
}
