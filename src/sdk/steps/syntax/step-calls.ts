/** Finds the calls of `step`, `sleep` and the like in the syntax tree of a handler. */
import type { AnyNode, CallExpression } from 'acorn';

/** Every node of a tree, with its parent. */
export type Parents = ReadonlyMap<AnyNode, AnyNode | undefined>;

/** The calls of the context's functions that have these names. A bundler may have renamed one, as in `{ step: step2 }`. */
export function callsAmong(nodes: readonly AnyNode[], isWanted: (name: string) => boolean): CallExpression[] {
  const aliases = nodes
    .flatMap((node) => (node.type === 'ObjectPattern' ? node.properties : []))
    .flatMap((each) => (each.type === 'Property' && isWanted(nameOf(each.key)) ? nameOf(each.value) : []));
  return nodes
    .filter((node) => node.type === 'CallExpression')
    .filter(({ callee }) =>
      callee.type === 'MemberExpression'
        ? isWanted(nameOf(callee.property))
        : aliases.includes(nameOf(callee)),
    );
}

export function nameOf(node: AnyNode): string {
  return node.type === 'Identifier' ? node.name : '(no name)';
}

export function isLoop({ type }: AnyNode): boolean {
  return /^(?:For|While|DoWhile)/.test(type);
}

/** The last statement of a block. A branch without braces is its own last statement. */
export function lastStatementOf(node: AnyNode): AnyNode | undefined {
  return node.type === 'BlockStatement' ? node.body.at(-1) : node;
}

export function contains(outer: AnyNode, { start }: AnyNode): boolean {
  return outer.start <= start && start < outer.end;
}
