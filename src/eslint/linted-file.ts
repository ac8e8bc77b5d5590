/** The nodes and variables of the file that the linter has parsed. */
import type { Scope, SourceCode } from 'eslint';
import type { CallExpression, Function as FunctionNode, Node } from 'estree';
import { bare, contains, dottedNameOf, is, isFunction, nameOf, parentOf } from './nodes.ts';

export class LintedFile {
  /** In the order of the text. */
  readonly nodes: Node[] = [];
  readonly calls: readonly CallExpression[];
  readonly #source: SourceCode;
  /** By each identifier that declares or uses the variable. */
  readonly #variables = new Map<unknown, Scope.Variable>();

  constructor(source: SourceCode) {
    this.#source = source;
    this.#collect(source.ast);
    this.calls = this.nodes.filter((node) => node.type === 'CallExpression');
    for (const variable of source.scopeManager.scopes.flatMap((scope) => scope.variables)) {
      if (variable.defs.length === 0) continue;
      for (const name of variable.identifiers) this.#variables.set(name, variable);
      for (const { identifier } of variable.references) this.#variables.set(identifier, variable);
    }
  }

  /** Without a node, the whole text. */
  textOf(node?: Node): string {
    return this.#source.getText(node);
  }

  /** Undefined unless the node names a variable that this file declares or imports. */
  variableOf(node: Node): Scope.Variable | undefined {
    return this.#variables.get(bare(node));
  }

  /** The identifiers within this node that name a variable of this file. */
  variablesIn(node: Node): Node[] {
    if (this.#variables.has(node)) return [node];
    return this.#childrenOf(node).flatMap((child) => this.variablesIn(child));
  }

  /** The places that read the variable which this identifier names. */
  readsOf(identifier: Node): Node[] {
    const references = this.variableOf(identifier)?.references ?? [];
    return references.filter((each) => each.isRead()).map((each) => each.identifier as Node);
  }

  /** An expression, and the reads of the constants that hold its value. */
  placesOf(node: Node): Node[] {
    const parent = parentOf(node);
    const isHeld = parent?.type === 'VariableDeclarator' && is(this.declaredValueOf(parent.id), node);
    return [node, ...(isHeld ? this.readsOf(parent.id).flatMap((read) => this.placesOf(read)) : [])];
  }

  /** The function or expression that a variable is declared as, if nothing else is ever assigned to it. */
  declaredValueOf(identifier: Node): Node | undefined {
    const variable = this.variableOf(identifier);
    if (variable?.references.every((each) => !each.isWrite() || each.init === true) !== true)
      return undefined;
    // The overloads of a function come before its body.
    const declaration = variable.defs.findLast(({ type }) => type === 'FunctionName' || type === 'Variable');
    const node = declaration?.node as Node | undefined;
    if (node?.type !== 'VariableDeclarator') return node;
    return node.id.type === 'Identifier' && node.init ? bare(node.init) : undefined;
  }

  /** What this expression is, or names within the file. */
  valueOf(node: Node): Node {
    const seen = new Set([bare(node)]);
    // The iteration visits the additions, and ends at a constant that is declared as itself.
    for (const each of seen) seen.add(this.declaredValueOf(each) ?? each);
    return [...seen].at(-1) ?? node;
  }

  functionOf(node: Node | undefined): FunctionNode | undefined {
    const value = node && this.valueOf(node);
    return isFunction(value) ? value : undefined;
  }

  /** False only for an object that is written out in this file, and lacks the property. */
  mayHave(object: Node, name: string): boolean {
    const value = this.valueOf(object);
    return (
      value.type !== 'ObjectExpression' || value.properties.some((each) => [name, ''].includes(nameOf(each)))
    );
  }

  /** The places that refer to this function by its name, outside its own body. */
  mentionsOf(fn: FunctionNode): Node[] {
    // A default export may have no name.
    const { id } = fn as { readonly id?: Node | null };
    const reads = fn.type === 'FunctionDeclaration' && id ? this.readsOf(id) : this.placesOf(fn);
    return reads.filter((each) => !contains(fn, each));
  }

  /** The name that another module gives to this callee, also if it is imported under another. */
  exportedNameOf(callee: Node): string {
    const declaration = this.variableOf(callee)?.defs[0]?.node as Node | undefined;
    return nameOf(declaration?.type === 'ImportSpecifier' ? declaration.imported : callee);
  }

  /** Like `exportedNameOf`, with the object of a method, as in `crypto.randomUUID`. Empty for a function of this file, or a parameter. */
  libraryNameOf(callee: Node): string {
    if (bare(callee).type !== 'Identifier')
      return dottedNameOf(callee).replace(/^(?:globalThis|timers)\./, '');
    const isOwn =
      this.functionOf(callee) !== undefined || this.variableOf(callee)?.defs[0]?.type === 'Parameter';
    return isOwn ? '' : this.exportedNameOf(callee);
  }

  #collect(node: Node): void {
    this.nodes.push(node);
    for (const child of this.#childrenOf(node)) this.#collect(child);
  }

  #childrenOf(node: Node): Node[] {
    const fields = node as unknown as Readonly<Record<string, Node | (Node | null)[] | null | undefined>>;
    const children = (this.#source.visitorKeys[node.type] ?? []).flatMap((key) => fields[key] ?? []);
    return children.filter((child) => child !== null);
  }
}
