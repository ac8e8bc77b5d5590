/** Gives a generic type or signature the same sample arguments in both releases. */
import type ts from 'typescript';

/** Replaces the type parameters in a type. */
export type Substitution = (type: ts.Type) => ts.Type;

/**
 * Two pairs of substitutions, each for the released and the current parameters: one gives every released parameter a sample, and one
 * leaves out the optional ones. A parameter whose constraint refuses its sample gets its default, or else that constraint.
 */
export function substitutionsFor(
  checker: ts.TypeChecker,
  samples: ts.Type,
  was: readonly ts.TypeParameter[],
  now: readonly ts.TypeParameter[],
): [Substitution, Substitution][] {
  const given = was.map((parameter, position) => {
    const member = samples.getProperty(parameter.symbol.name) ?? samples.getProperty(String(position));
    if (member === undefined) return undefined;
    const sample = checker.getTypeOfSymbol(member);
    return checker.isTypeAssignableTo(sample, constraintOf(checker, parameter)) ? sample : undefined;
  });
  return [...new Set([was.length, requiredCountOf(was)])].map((count) => [
    substitutionOf(checker, was, given.slice(0, count)),
    substitutionOf(checker, now, given.slice(0, count)),
  ]);
}

export function requiredCountOf(parameters: readonly ts.TypeParameter[]): number {
  return parameters.filter((each) => each.getDefault() === undefined).length;
}

export function constraintOf(checker: ts.TypeChecker, parameter: ts.TypeParameter): ts.Type {
  return parameter.getConstraint() ?? checker.getUnknownType();
}

function substitutionOf(
  checker: ts.TypeChecker,
  parameters: readonly ts.TypeParameter[],
  given: readonly (ts.Type | undefined)[],
): Substitution {
  const targets = parameters.map(() => checker.getUnknownType());
  const substitute: Substitution = (type) => instantiate(checker, type, parameters, [...targets]);
  for (const [position, parameter] of parameters.entries())
    targets[position] =
      given[position] ?? substitute(parameter.getDefault() ?? constraintOf(checker, parameter));
  return substitute;
}

/** `TypeMapKind.Array` in the compiler. */
const ARRAY_MAPPER = 1;

/**
 * The compiler has no public function for this. It computes the return type of an instantiated signature by applying the private
 * `mapper` to that of the private `target`. The planted breaks of generic types fail if another version of TypeScript changes that.
 */
function instantiate(
  checker: ts.TypeChecker,
  type: ts.Type,
  sources: readonly ts.Type[],
  targets: readonly ts.Type[],
): ts.Type {
  if (sources.length === 0) return type;
  const signature = {
    target: { resolvedReturnType: type },
    mapper: { kind: ARRAY_MAPPER, sources, targets },
  };
  return checker.getReturnTypeOfSignature(signature as unknown as ts.Signature);
}
