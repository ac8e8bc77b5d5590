/**
 * Finds the parameters through which a handler's context enters a file. Test runners and other libraries also have functions that are
 * called `step`, so that name alone is never enough.
 */
import type { CallExpression, Function as FunctionNode, Node } from 'estree';
import type { LintedFile } from './linted-file.ts';
import {
  functionAround,
  is,
  isFunction,
  memberOn,
  nameOf,
  parentOf,
  propertyOf,
  receiverOf,
  rootOf,
} from './nodes.ts';

export interface ContextEntry {
  readonly fn: FunctionNode;
  /** What each parameter holds: `task`, `context`, or a member such as `context.step`. */
  readonly parameters: readonly (string | undefined)[];
  /** What its calls must show before it counts: nothing more, a call of `step`, or such a call in a form that only Conclave has. */
  readonly needs: 'nothing' | 'step' | 'distinctiveStep';
  /** The call that defines its type, if that is in this file. */
  readonly definition?: CallExpression;
}

interface Definer {
  readonly name: string;
  readonly parameters: ContextEntry['parameters'];
  /** The expressions that hold the handlers of the type which this call defines. */
  readonly handlersOf: (call: CallExpression, file: LintedFile) => readonly Node[];
}

const HANDLER = ['task', 'context'];
const METHOD = ['context'];

/** The functions that define a type. */
const definers: readonly Definer[] = [
  ...['defineTask', 'defineWorkflow'].map((name): Definer => ({
    name,
    parameters: HANDLER,
    handlersOf: handlersGivenTo,
  })),
  { name: 'declareActor', parameters: METHOD, handlersOf: handlersGivenTo },
  {
    name: 'defineActor',
    parameters: METHOD,
    handlersOf: ({ arguments: [, definition] }, file) =>
      [definition && propertyOf(file.valueOf(definition), 'methods')].flatMap((methods) => methods ?? []),
  },
];

/** It also matches the import of a type in a JSDoc comment. */
const importOfConclave = /\b(?:from|import|require)\s*\(?\s*['"]conclave['"]/;
const contextType =
  /^:\s*(?:(?:Pick|Omit|Readonly)<\s*)?(?:\w+\.)?(?:(?:Task|Handler|Workflow|Method|Exact|ExactMethod)Context|(?:Step|Workflow|Request)Functions)\b/;

/** The most certain come first. A function may have several. */
export function entriesOf(file: LintedFile): ContextEntry[] {
  const importsConclave = importOfConclave.test(file.textOf());
  const functions = file.nodes.filter(isFunction);
  return [
    ...file.calls.flatMap((call) => failureHooksIn(call, file)),
    ...file.calls.flatMap((call) => definedBy(call, file)),
    ...file.nodes.flatMap((node) => likelyEntriesAt(node, file)),
    ...(importsConclave ? functions : []).flatMap((fn) => typedEntry(fn, file) ?? []),
    ...functions.flatMap((fn) => namedEntry(fn, importsConclave && hasUnseenCallers(fn, file)) ?? []),
  ];
}

function definedBy(definition: CallExpression, file: LintedFile): ContextEntry[] {
  const definer = definers.find(({ name }) => name === file.exportedNameOf(definition.callee));
  if (definer === undefined) return [];
  return definer
    .handlersOf(definition, file)
    .flatMap((handlers) => functionsIn(handlers, file))
    .map((fn) => ({ fn, parameters: definer.parameters, needs: 'nothing', definition }));
}

function handlersGivenTo(definition: CallExpression, file: LintedFile): Node[] {
  return file.placesOf(definition).flatMap((type) => handlerGivenTo(type, file) ?? []);
}

/** The argument of `type.handle(…)` other than its options. */
function handlerGivenTo(type: Node, file: LintedFile): Node | undefined {
  const method = memberOn(type);
  const call = method && parentOf(method);
  const isHandle =
    call?.type === 'CallExpression' && nameOf(method) === 'handle' && is(receiverOf(call), type);
  if (!isHandle) return undefined;
  const handlers = onFailureOf(call, file) === undefined ? call.arguments : call.arguments.slice(0, -1);
  return handlers.length === 1 ? handlers[0] : undefined;
}

function onFailureOf(call: CallExpression, file: LintedFile): Node | undefined {
  const options = call.arguments.at(-1);
  return options && nameOf(call.callee) === 'handle'
    ? propertyOf(file.valueOf(options), 'onFailure')
    : undefined;
}

/** A hook is a workflow whatever its type is, so it has no `definition`. */
function failureHooksIn(call: CallExpression, file: LintedFile): ContextEntry[] {
  const hook = onFailureOf(call, file);
  if (hook === undefined) return [];
  return functionsIn(hook, file).map((fn) => ({ fn, parameters: [undefined, 'context'], needs: 'step' }));
}

function likelyEntriesAt(node: Node, file: LintedFile): ContextEntry[] {
  const handlers = likelyHandlersAt(node, file);
  if (handlers === undefined) return [];
  // Only the `handle` of a declared actor takes an object, which has its methods.
  const areMethods =
    handlerGivenTo(node, file) !== undefined && file.valueOf(handlers).type === 'ObjectExpression';
  const parameters = areMethods ? METHOD : HANDLER;
  return functionsIn(handlers, file).map((fn) => ({ fn, parameters, needs: 'step' }));
}

/** A record or list that is named `tasks`, or the handler of an imported type. */
function likelyHandlersAt(node: Node, file: LintedFile): Node | undefined {
  if (node.type === 'Property' && nameOf(node) === 'tasks') return node.value;
  if (node.type === 'VariableDeclarator' && nameOf(node.id) === 'tasks') return node.init ?? undefined;
  const handler = handlerGivenTo(node, file);
  return handler && file.variableOf(rootOf(node))?.defs[0]?.type === 'ImportBinding' ? handler : undefined;
}

/** Looks into records, lists, the arguments of wrappers, and what a function of this file returns. */
function functionsIn(expression: Node, file: LintedFile): FunctionNode[] {
  // The iteration visits the additions.
  const values = new Set([file.valueOf(expression)]);
  for (const value of values) for (const part of partsOf(value, file)) values.add(file.valueOf(part));
  return [...values].filter(isFunction);
}

function partsOf(node: Node, file: LintedFile): readonly Node[] {
  switch (node.type) {
    case 'ObjectExpression':
      return node.properties;
    case 'Property':
      return [node.value];
    case 'ArrayExpression':
      return node.elements.filter((each) => each !== null);
    case 'SpreadElement':
      return [node.argument];
    case 'CallExpression':
      return [...node.arguments, ...returnedBy(file.functionOf(node.callee), file)];
    default:
      return [];
  }
}

function returnedBy(fn: FunctionNode | undefined, file: LintedFile): Node[] {
  if (fn === undefined) return [];
  if (fn.body.type !== 'BlockStatement') return [fn.body];
  return file.nodes.flatMap((node) =>
    node.type === 'ReturnStatement' && node.argument && functionAround(node) === fn ? node.argument : [],
  );
}

/** As in `(context: TaskContext)` or `(step: TaskContext['step'])`. */
function typedEntry(fn: FunctionNode, file: LintedFile): ContextEntry | undefined {
  const parameters = fn.params.map((parameter) => {
    const { typeAnnotation } = parameter as { readonly typeAnnotation?: Node | null };
    const type = typeAnnotation ? file.textOf(typeAnnotation) : '';
    if (!contextType.test(type)) return undefined;
    const [, member] = /\[['"](\w+)['"]\]$/.exec(type) ?? [];
    return member === undefined ? 'context' : `context.${member}`;
  });
  return parameters.some(Boolean) ? { fn, parameters, needs: 'nothing' } : undefined;
}

/** As in `(step)`, `({ step })` or `(context)`. */
function namedEntry(fn: FunctionNode, isLikely: boolean): ContextEntry | undefined {
  const parameters = fn.params.map((parameter) => {
    if (nameOf(parameter) === 'step') return 'context.step';
    return /^(?:ctx|context)$/.test(nameOf(parameter)) || propertyOf(parameter, 'step')
      ? 'context'
      : undefined;
  });
  return parameters.some(Boolean)
    ? { fn, parameters, needs: isLikely ? 'step' : 'distinctiveStep' }
    : undefined;
}

/** A function that this file calls gets what the file gives it, and a callback gets what some library gives it. */
function hasUnseenCallers(fn: FunctionNode, file: LintedFile): boolean {
  return [fn, ...file.mentionsOf(fn)].every(
    (each) => !/^(?:Call|New)Expression$/.test(parentOf(each)?.type ?? ''),
  );
}
