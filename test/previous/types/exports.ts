/** Finds what has changed for programs between the released and the current declarations of a package's entry points. */
import { join } from 'node:path';
import ts from 'typescript';
import { Comparison } from './comparison.ts';
import { requiredCountOf } from './generics.ts';
import { symbolOf, targetOf } from './shapes.ts';

export interface EntryPoint {
  readonly name: string;
  /** The path of the released declarations. */
  readonly was: string;
  readonly now: string;
}

/** The sentence in a released interface's comment that lets it gain required members. */
const OPEN = /Later\s+releases\s+may\s+add\s+members/;
const SAMPLES = join(import.meta.dirname, 'samples.ts');

const compilerOptions: ts.CompilerOptions = {
  strict: true,
  exactOptionalPropertyTypes: true,
  module: ts.ModuleKind.NodeNext,
  lib: ['lib.es2023.d.ts'],
  types: ['node'],
};

/**
 * One line for each break, as `ENTRY Export.member(0)<1>: what`. `(0)` is a parameter, `()` a result and `<1>` a type argument.
 * The members of `privateTypes`, and of the package's classes that no entry point exports, are not compared.
 */
export function breaksIn(entries: readonly EntryPoint[], privateTypes: readonly string[] = []): string[] {
  const program = ts.createProgram(
    [SAMPLES, ...entries.flatMap(({ was, now }) => [was, now])],
    compilerOptions,
  );
  const checker = program.getTypeChecker();
  const pairs = entries.flatMap((entry) => {
    const current = exportsOf(program, entry.now);
    return [...exportsOf(program, entry.was)].map(([name, was]) => ({
      path: `${entry.name} ${name}`,
      was,
      now: current.get(name),
    }));
  });
  const exported = new Map(
    pairs.flatMap(({ was, now }) => (now === undefined ? [] : [[was.symbol, now.symbol]])),
  );
  const isInstance = (type: ts.Type): boolean => targetOf(type)?.isClass() === true;
  const comparison = new Comparison({
    checker,
    exported,
    samples: checker.getDeclaredTypeOfSymbol(exportsOf(program, SAMPLES).get('Samples')!.symbol),
    isOpen: (type) =>
      isInstance(type) ||
      OPEN.test(ts.displayPartsToString(symbolOf(type)?.getDocumentationComment(checker))),
    isOpaque: (type) =>
      privateTypes.includes(symbolOf(type)?.name ?? '') || (isInstance(type) && !exported.has(type.symbol)),
  });
  return pairs.flatMap(({ path, was, now }) => {
    if (now === undefined) return [`${path}: is gone`];
    const breaks = [...breaksOfValue(comparison, was, now), ...breaksOfType(comparison, was, now)];
    return [...new Set(breaks)].map((each) => path + each);
  });
}

interface Export {
  readonly symbol: ts.Symbol;
  /** The type of the exported value, if there is one. */
  readonly value: ts.Type | undefined;
  /** The exported type, if there is one. A class has both. */
  readonly type: ts.Type | undefined;
  readonly parameters: readonly ts.TypeParameter[];
}

function breaksOfValue(comparison: Comparison, { value: was }: Export, { value: now }: Export): string[] {
  if (was === undefined) return [];
  return now === undefined ? [': is no longer a value'] : comparison.of(was, now, 'received');
}

/** A program may build a value of any exported type, as in a test double, and may read one. */
function breaksOfType(comparison: Comparison, was: Export, now: Export): string[] {
  const [released, current] = [was.type, now.type];
  if (released === undefined) return [];
  if (current === undefined) return [': is no longer a type'];
  // Unlike those of a function, they are never inferred.
  if (requiredCountOf(now.parameters) > requiredCountOf(was.parameters))
    return [': needs more type arguments'];
  return comparison.ofGeneric(was.parameters, now.parameters, (inWas, inNow) => [
    ...comparison.of(inWas(released), inNow(current), 'given'),
    ...comparison.of(inWas(released), inNow(current), 'received'),
  ]);
}

function exportsOf(program: ts.Program, file: string): Map<string, Export> {
  const checker = program.getTypeChecker();
  const source = program.getSourceFile(file);
  const module = source && checker.getSymbolAtLocation(source);
  if (module === undefined)
    throw new Error(`${file} is missing: run \`make dist/lib/index.d.cts\` before this test`);
  const whole = module.exports?.get(ts.InternalSymbolName.ExportEquals);
  const symbols = whole === undefined ? checker.getExportsOfModule(module) : [whole];
  return new Map(symbols.map((each) => [each.name, exportOf(checker, each)]));
}

function exportOf(checker: ts.TypeChecker, named: ts.Symbol): Export {
  const symbol = named.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(named) : named;
  if (checker.isUnknownSymbol(symbol)) throw new Error(`the export ${named.name} has no declaration`);
  const isTypeOnly = named.declarations?.some(ts.isTypeOnlyExportDeclaration) === true;
  const declaration = symbol.declarations?.find(
    (each) =>
      ts.isInterfaceDeclaration(each) || ts.isTypeAliasDeclaration(each) || ts.isClassDeclaration(each),
  );
  return {
    symbol,
    value: symbol.flags & ts.SymbolFlags.Value && !isTypeOnly ? checker.getTypeOfSymbol(symbol) : undefined,
    type: declaration && checker.getDeclaredTypeOfSymbol(symbol),
    parameters: declaration?.typeParameters?.map((each) => checker.getTypeAtLocation(each)) ?? [],
  };
}
