/**
 * Compares a released type with the current one, member by member.
 *
 * The compiler's assignability cannot do this alone. It accepts a removed optional member and a narrowed parameter of a method, which
 * break programs. It refuses a new enum value or kind of event in a result, which the compatibility promise allows.
 */
import ts from 'typescript';
import { constraintOf, requiredCountOf, substitutionsFor, type Substitution } from './generics.ts';
import {
  alternativesOf,
  areOtherCases,
  argumentsOf,
  isOptional,
  membersOf,
  parametersOf,
  primitiveOf,
  symbolOf,
  takesUndefined,
  targetOf,
} from './shapes.ts';

/** `given`: a program's value of the released type must fit the current type. `received`: a current value must fit the released type. */
export type Flow = 'given' | 'received';

/** The path from the compared type and what has changed there, such as `.retries: is now required`. */
type Break = string;

export interface ComparisonOptions {
  readonly checker: ts.TypeChecker;
  readonly samples: ts.Type;
  /** The current symbol of each released export. */
  readonly exported: ReadonlyMap<ts.Symbol, ts.Symbol>;
  /** Whether programs only receive values of this released type, so that it may gain required members. */
  readonly isOpen: (type: ts.Type) => boolean;
  /** Whether the members of this released type are not public. */
  readonly isOpaque: (type: ts.Type) => boolean;
}

const opposite = { given: 'received', received: 'given' } as const;

export class Comparison {
  readonly #options: ComparisonOptions;
  readonly #checker: ts.TypeChecker;
  readonly #known = new Map<ts.Type, Map<ts.Type, Partial<Record<Flow, Break[]>>>>();

  constructor(options: ComparisonOptions) {
    this.#options = options;
    this.#checker = options.checker;
  }

  /** Calls `compare` for each set of sample arguments, if the current parameters accept what the released ones did. */
  ofGeneric(
    was: readonly ts.TypeParameter[],
    now: readonly ts.TypeParameter[],
    compare: (inWas: Substitution, inNow: Substitution) => Break[],
  ): Break[] {
    const checker = this.#checker;
    if (now.length < was.length) return [': has fewer type parameters'];
    if (was.length > 0 && requiredCountOf(now) > requiredCountOf(was)) return [': needs more type arguments'];
    return substitutionsFor(checker, this.#options.samples, was, now).flatMap(([inWas, inNow]) => [
      ...was.flatMap((each, i) =>
        at(
          `<${i}>`,
          this.#ofPart(inWas(constraintOf(checker, each)), inNow(constraintOf(checker, now[i]!)), 'given'),
        ),
      ),
      ...compare(inWas, inNow),
    ]);
  }

  of(was: ts.Type, now: ts.Type, flow: Flow): Break[] {
    const byCurrent = this.#known.get(was) ?? new Map<ts.Type, Partial<Record<Flow, Break[]>>>();
    const known = byCurrent.get(now) ?? {};
    this.#known.set(was, byCurrent.set(now, known));
    if (known[flow] === undefined) {
      // A recursive type meets itself, and its outer comparison reports the breaks.
      known[flow] = [];
      known[flow] = [...new Set(this.#compare(was, now, flow))];
    }
    return known[flow];
  }

  /** An export is compared by itself, so that its breaks are not repeated wherever it is used. */
  #ofPart(was: ts.Type, now: ts.Type, flow: Flow): Break[] {
    return was === now || this.#isSameExport(was, now) ? [] : this.of(was, now, flow);
  }

  #isSameExport(was: ts.Type, now: ts.Type): boolean {
    const symbol = symbolOf(was);
    const current = symbol && this.#options.exported.get(symbol);
    if (current === undefined || current !== symbolOf(now)) return false;
    const argumentsIn = (type: ts.Type) => type.aliasTypeArguments ?? argumentsOf(this.#checker, type);
    return argumentsIn(was).every((each, i) => {
      const other = argumentsIn(now)[i];
      return (
        other !== undefined &&
        Object.values(opposite).every((flow) => this.#ofPart(each, other, flow).length === 0)
      );
    });
  }

  #compare(was: ts.Type, now: ts.Type, flow: Flow): Break[] {
    const checker = this.#checker;
    const [source, target] = ordered(was, now, flow);
    if (target.flags & ts.TypeFlags.Unknown || now.flags & ts.TypeFlags.Any) return [];
    if (was.flags & ts.TypeFlags.Any) return this.#changed(was, now);
    if (this.#options.isOpaque(was)) return primitiveOf(now) === undefined ? [] : this.#changed(was, now);
    if (was.isUnion() || now.isUnion()) return this.#ofUnions(was, now, flow);
    if (primitiveOf(was) !== undefined || primitiveOf(now) !== undefined) {
      if (!checker.isTypeAssignableTo(source, primitiveOf(target) ?? target)) return this.#changed(was, now);
      if (!target.isIntersection()) return [];
      // What remains to compare is the brand.
      return source.isIntersection() && this.#ofMembers(was, now, flow).length === 0
        ? []
        : this.#changed(was, now);
    }
    if (checker.isArrayType(was) && checker.isArrayType(now)) {
      if (target.symbol.name === 'Array' && source.symbol.name !== 'Array') return this.#changed(was, now);
      return this.#ofArguments(was, now, flow);
    }
    if (checker.isTupleType(was) && checker.isTupleType(now)) {
      const formOf = (tuple: ts.Type) => (targetOf(tuple) as ts.TupleType).elementFlags.join();
      return formOf(was) === formOf(now) ? this.#ofArguments(was, now, flow) : this.#changed(was, now);
    }
    // Both releases share the generic types of libraries, such as `Promise` and `Map`.
    if (targetOf(was) !== undefined && targetOf(was) === targetOf(now))
      return this.#ofArguments(was, now, flow);
    if (checker.isArrayLikeType(was) !== checker.isArrayLikeType(now)) return this.#changed(was, now);
    const inner = this.#options.isOpen(was) ? 'received' : flow;
    return [
      ...this.#ofMembers(was, now, inner),
      ...this.#ofIndexes(was, now, inner),
      ...this.#ofOverloads(was.getCallSignatures(), now.getCallSignatures(), inner),
      ...this.#ofOverloads(was.getConstructSignatures(), now.getConstructSignatures(), inner),
    ];
  }

  /** Each alternative of the source must fit one of the target. A program may also name every released enum value. */
  #ofUnions(was: ts.Type, now: ts.Type, flow: Flow): Break[] {
    const checker = this.#checker;
    const [sources, targets] = ordered(alternativesOf(was), alternativesOf(now), flow);
    const lost = alternativesOf(was).filter(
      (each) => each.isStringLiteral() && !checker.isTypeAssignableTo(each, now),
    );
    const breaks = sources.flatMap((source) => {
      const fitInto = (target: ts.Type) => this.#ofPart(...ordered(source, target, flow), flow);
      const isObject = primitiveOf(source) === undefined;
      const objects = isObject ? targets.filter((each) => primitiveOf(each) === undefined) : [];
      if (
        targets.includes(source) ||
        targets.some((each) => !objects.includes(each) && fitInto(each).length === 0)
      )
        return [];
      const cases = objects.filter((each) => !areOtherCases(checker, source, each));
      if (cases.length > 0) return closest(cases, fitInto);
      if (flow === 'given') return [`: no longer has ${checker.typeToString(source)}`];
      const isNewCase =
        objects.length > 1 || (source.isStringLiteral() && targets.some((each) => each.isStringLiteral()));
      return isNewCase ? [] : [`: may now be ${checker.typeToString(source)}`];
    });
    return [...lost.map((each) => `: no longer has ${checker.typeToString(each)}`), ...breaks];
  }

  #ofArguments(was: ts.Type, now: ts.Type, flow: Flow): Break[] {
    const current = argumentsOf(this.#checker, now);
    return argumentsOf(this.#checker, was).flatMap((each, i) =>
      at(`<${i}>`, this.#ofPart(each, current[i]!, flow)),
    );
  }

  #ofMembers(was: ts.Type, now: ts.Type, flow: Flow): Break[] {
    const [released, current] = [membersOf(was), membersOf(now)];
    const added = [...current].filter(
      ([name, member]) => flow === 'given' && !released.has(name) && !isOptional(member),
    );
    const changed = [...released].flatMap(([name, member]) => {
      const counterpart = current.get(name);
      if (counterpart === undefined) return [`.${name}: is gone`];
      const [source, target] = ordered(member, counterpart, flow);
      if (isOptional(source) && !isOptional(target))
        return [`.${name}: is now ${isOptional(counterpart) ? 'optional' : 'required'}`];
      if (
        flow === 'given' &&
        takesUndefined(this.#checker, member) &&
        !takesUndefined(this.#checker, counterpart)
      )
        return [`.${name}: no longer has undefined`];
      return at(
        `.${name}`,
        this.#ofPart(this.#checker.getTypeOfSymbol(member), this.#checker.getTypeOfSymbol(counterpart), flow),
      );
    });
    return [...added.map(([name]) => `.${name}: is new and required`), ...changed];
  }

  #ofIndexes(was: ts.Type, now: ts.Type, flow: Flow): Break[] {
    const keyOf = ({ keyType }: ts.IndexInfo) => this.#checker.typeToString(keyType);
    return this.#checker.getIndexInfosOfType(was).flatMap((index) => {
      const current = this.#checker.getIndexInfosOfType(now).find((each) => keyOf(each) === keyOf(index));
      return at(
        `[${keyOf(index)}]`,
        current === undefined ? [': is gone'] : this.#ofPart(index.type, current.type, flow),
      );
    });
  }

  /** Each overload that the caller may use needs one that serves it. */
  #ofOverloads(was: readonly ts.Signature[], now: readonly ts.Signature[], flow: Flow): Break[] {
    const [offered, used] = ordered(was, now, flow);
    if (offered.length === 0) return used.length === 0 ? [] : [': is callable in only one release'];
    return used.flatMap((call) =>
      closest(offered, (each) => this.#ofSignatures(...ordered(each, call, flow), flow)),
    );
  }

  #ofSignatures(was: ts.Signature, now: ts.Signature, flow: Flow): Break[] {
    return this.ofGeneric(was.typeParameters ?? [], now.typeParameters ?? [], (inWas, inNow) => {
      const released = parametersOf(this.#checker, was, inWas);
      const current = parametersOf(this.#checker, now, inNow);
      const [taken, passed] = ordered(released, current, flow);
      if (current.length < released.length) return [': has fewer parameters'];
      const results = [inWas(was.getReturnType()), inNow(now.getReturnType())] as const;
      const isResultIgnored = (ordered(...results, flow)[1].flags & ts.TypeFlags.Void) !== 0;
      return [
        ...taken.flatMap(({ isRequired }, i) =>
          isRequired && passed[i]?.isRequired !== true
            ? [`(${i}): is now ${flow === 'given' ? 'optional' : 'required'}`]
            : [],
        ),
        ...released.flatMap(({ type }, i) =>
          at(`(${i})`, this.#ofPart(type, current[i]!.type, opposite[flow])),
        ),
        ...(isResultIgnored ? [] : at('()', this.#ofPart(...results, flow))),
      ];
    });
  }

  #changed(was: ts.Type, now: ts.Type): Break[] {
    return [`: was ${this.#checker.typeToString(was)}, is ${this.#checker.typeToString(now)}`];
  }
}

/** Turns the released and the current side into the source and the target of a value, and back. */
function ordered<T>(first: T, second: T, flow: Flow): [T, T] {
  return flow === 'given' ? [first, second] : [second, first];
}

function at(path: string, breaks: readonly Break[]): Break[] {
  return breaks.map((each) => path + each);
}

/** The breaks of the candidate that fits best. A wrong candidate differs near the top, so the deepest breaks win. */
function closest<T>(candidates: readonly T[], breaksOf: (candidate: T) => Break[]): Break[] {
  const depthOf = (breaks: Break[]) =>
    Math.min(...breaks.map((each) => each.split(':')[0]!.split(/[.(<]/).length));
  const found: Break[][] = [];
  for (const candidate of candidates) {
    const breaks = breaksOf(candidate);
    if (breaks.length === 0) return [];
    found.push(breaks);
  }
  return found.sort((a, b) => depthOf(b) - depthOf(a) || a.length - b.length)[0]!;
}
