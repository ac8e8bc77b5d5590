/** The syntax tree of a handler, with its variables and its calls of `step`. */
import type { AnyNode, CallExpression, Function as FunctionNode, Program } from 'acorn';
import { fullAncestor } from 'acorn-walk';
import { analyze, type Reference, type Variable } from 'eslint-scope';
import { callsAmong, contains, nameOf } from './step-calls.ts';

export interface StepCall {
  readonly call: CallExpression;
  /** The first argument. */
  readonly name: AnyNode;
  /** The function that the second argument is, or names within the handler. */
  readonly fn: AnyNode;
  /** That function, and the handler's other functions that it calls. */
  readonly code: readonly AnyNode[];
}

/** Functions whose result holds the same objects as the list that they are called on, or is one of those objects. */
const selectors = /^(?:entries|values|filter|find|findLast|at|get|slice|toSorted|toReversed)$/;

export class HandlerTree {
  readonly parents = new Map<AnyNode, AnyNode | undefined>();
  readonly nodes: readonly AnyNode[];
  /** The outermost function. */
  readonly handler: FunctionNode;
  /** The variables that the handler declares, at any depth. */
  readonly variables: readonly Variable[];
  readonly stepCalls: readonly CallExpression[];
  /** The calls of `step` whose function is written in the handler. */
  readonly steps: readonly StepCall[];
  readonly #text: string;
  readonly #references: readonly Reference[];
  readonly #resolved: ReadonlyMap<unknown, Variable | null>;

  constructor(program: Program, text: string) {
    fullAncestor(program, (node, _, ancestors) => void this.parents.set(node, ancestors.at(-2)));
    const { scopes } = analyze(program as Parameters<typeof analyze>[0], {
      ecmaVersion: 2022,
      sourceType: 'module',
    });
    this.#text = text;
    this.nodes = [...this.parents.keys()];
    // A node is visited after those inside it.
    this.handler = this.nodes.findLast(({ type }) => type.includes('Function')) as FunctionNode;
    this.variables = scopes.flatMap((scope) => scope.variables);
    this.#references = scopes.flatMap((scope) => scope.references);
    this.#resolved = new Map(this.#references.map(({ identifier, resolved }) => [identifier, resolved]));
    this.stepCalls = callsAmong(this.nodes, (name) => name === 'step');
    this.steps = this.stepCalls.flatMap((call) => {
      const [name, second] = call.arguments;
      const fn = second === undefined ? undefined : this.functionOf(second);
      return name === undefined || fn === undefined ? [] : { call, name, fn, code: this.#calledBy(fn) };
    });
  }

  textOf({ start, end }: AnyNode): string {
    return this.#text.slice(start, end);
  }

  /** The nodes around this one, from the inside out. */
  ancestorsOf(node: AnyNode): AnyNode[] {
    const parent = this.parents.get(node);
    return parent === undefined ? [] : [parent, ...this.ancestorsOf(parent)];
  }

  functionAround(node: AnyNode): AnyNode | undefined {
    return this.ancestorsOf(node).find(({ type }) => type.includes('Function'));
  }

  /** The innermost step whose code has this node. Inner calls come first among the nodes. */
  stepOf(node: AnyNode): StepCall | undefined {
    return this.steps.find(({ code }) => code.some((fn) => contains(fn, node)));
  }

  isInStep(node: AnyNode): boolean {
    return this.stepOf(node) !== undefined;
  }

  /** The places that read the variable which this identifier names. It may also be the declaration of a parameter. */
  readsOf(identifier: AnyNode): AnyNode[] {
    const declares = ({ identifiers }: Variable): boolean => identifiers.some((each) => each === identifier);
    const { references = [] } = this.variableOf(identifier) ?? this.variables.find(declares) ?? {};
    return references.flatMap((each) => (each.isRead() ? (each.identifier as AnyNode) : []));
  }

  /** Null unless the node is the use of a variable that the handler declares. */
  variableOf(node: AnyNode): Variable | null {
    return this.#resolved.get(node) ?? null;
  }

  /** The identifiers within this node that use a variable, be it the handler's or not. */
  usesIn({ start, end }: AnyNode): AnyNode[] {
    return this.#references
      .map(({ identifier }) => identifier as AnyNode)
      .filter((each) => start <= each.start && each.start < end);
  }

  /** The expression that a variable is declared with, if nothing else is ever assigned to it. */
  onlyValueOf(variable: Variable | null): AnyNode | undefined {
    const [first, second] = variable?.references.filter((each) => each.isWrite()) ?? [];
    const isDeclared = variable?.defs[0]?.type === 'Variable';
    return isDeclared && second === undefined ? ((first?.writeExpr ?? undefined) as AnyNode) : undefined;
  }

  /** The function that this node is, or names within the handler. */
  functionOf(node: AnyNode): AnyNode | undefined {
    const variable = this.variableOf(node);
    const [definition] = variable?.defs ?? [];
    const declared = definition?.type === 'FunctionName' ? (definition.node as AnyNode) : undefined;
    return [node, declared, this.onlyValueOf(variable)].find((each) => each?.type.includes('Function'));
  }

  /** The list to whose items this function is applied, as in `list.map(fn)` or `pMap(list, fn)`. */
  listFor(fn: AnyNode): AnyNode | undefined {
    const call = this.parents.get(fn);
    if (call?.type !== 'CallExpression') return undefined;
    const { callee, arguments: given } = call;
    if (callee.type === 'MemberExpression' && given[0] === fn)
      return /^(?:map|flatMap|forEach)$/.test(nameOf(callee.property)) ? callee.object : undefined;
    return given[1] === fn && /map|each/i.test(this.textOf(callee)) ? given[0] : undefined;
  }

  #calledBy(fn: AnyNode): AnyNode[] {
    // The iteration visits the additions.
    const functions = new Set([fn]);
    for (const each of functions)
      for (const use of this.usesIn(each)) functions.add(this.functionOf(use) ?? fn);
    return [...functions];
  }
}

/** What an expression takes its objects from: `order` for `order.lines[0]`, and for `Object.values(order).filter(isOpen)`. */
export function rootOf(node: AnyNode): AnyNode {
  if (node.type === 'MemberExpression') return rootOf(node.object);
  if (node.type === 'ChainExpression') return rootOf(node.expression);
  if (node.type !== 'CallExpression' || node.callee.type !== 'MemberExpression') return node;
  const { object, property } = node.callee;
  if (!selectors.test(nameOf(property))) return node;
  return rootOf(nameOf(object) === 'Object' ? (node.arguments[0] ?? object) : object);
}
