/** Follows a handler's context through variables and the helpers of one file, to its steps and waits. */
import type { CallExpression, Function as FunctionNode, Node } from 'estree';
import { entriesOf, type ContextEntry } from './entries.ts';
import type { LintedFile } from './linted-file.ts';
import {
  ancestorsOf,
  bare,
  contains,
  is,
  isFunction,
  memberOn,
  nameOf,
  parentOf,
  propertyOf,
} from './nodes.ts';

/** A call of `step`, `sleep` or another function of the context that has a record. */
export interface RecordedCall {
  /** The function's name in the context. */
  readonly kind: string;
  readonly call: CallExpression;
  readonly name: Node;
}

/** A call of `step` whose function is written in this file. */
export interface StepCall extends RecordedCall {
  readonly fn: FunctionNode;
  /** That function, and the file's other functions that it uses. */
  readonly code: readonly FunctionNode[];
}

/** What one entry's parameters reach. */
export interface ContextReach {
  readonly entry: ContextEntry;
  /** The entry's function, and the helpers that get its context or a function of it. */
  readonly functions: Set<FunctionNode>;
  /** The expressions that hold the task, the context or one of their members, with a path such as `context.signal`. */
  readonly paths: Map<Node, string>;
  readonly calls: RecordedCall[];
}

const waits = ['sleep', 'receive', 'accept', 'call', 'ask', 'request', 'outcome'];
const recorded = ['step', 'start', 'send', 'sendMany', 'cancel', 'cancelReminder', ...waits];
const distinctiveOptions = [
  'retries',
  'backoff',
  'retryAfter',
  'cancellable',
  'atMostOnce',
  'undo',
  'commits',
];

export function isWait({ kind }: RecordedCall): boolean {
  return waits.includes(kind);
}

/** Whether it takes `undo` and `commits`. */
export function isEffect({ kind }: RecordedCall): boolean {
  return ['step', 'call', 'request', 'send', 'sendMany', 'start'].includes(kind);
}

export class Workflows {
  readonly file: LintedFile;
  readonly reaches: ContextReach[] = [];
  readonly calls: readonly RecordedCall[];
  readonly steps: readonly StepCall[];

  constructor(file: LintedFile) {
    this.file = file;
    for (const entry of entriesOf(file)) {
      if (this.reaches.some(({ functions }) => functions.has(entry.fn))) continue;
      const reach = reachOf(entry, file);
      if (counts(reach, file)) this.reaches.push(reach);
    }
    this.calls = [
      ...new Map(this.reaches.flatMap(({ calls }) => calls).map((each) => [each.call, each])).values(),
    ];
    this.steps = this.calls.flatMap((each) => {
      const fn = each.kind === 'step' ? file.functionOf(each.call.arguments[1]) : undefined;
      return fn === undefined ? [] : { ...each, fn, code: codeOf(fn, file) };
    });
  }

  /** Whether the node is in a handler or helper, and so belongs to one attempt. */
  isInHandler(node: Node): boolean {
    return this.reaches.some(({ functions }) => [...functions].some((fn) => contains(fn, node)));
  }

  /** Whether this expression is the member with this path, such as `context.now`. */
  holds(node: Node, path: string): boolean {
    return this.reaches.some(({ paths }) => paths.get(bare(node)) === path);
  }

  /**
   * The calls that every replay makes again, and that pass the test themselves or in a plain function of this file. A handler without steps
   * and waits has no replays.
   */
  replayedCalls(test: (call: CallExpression) => boolean): CallExpression[] {
    const { file } = this;
    const replayed = this.reaches.flatMap(({ calls, functions }) => (calls.length > 0 ? [...functions] : []));
    const found = file.calls.filter(test);
    // A wrapper around `step` runs its callback inside that step.
    const wrappers = this.calls.flatMap(({ kind, call }) =>
      kind === 'step' ? ancestorsOf(call).filter(isFunction) : [],
    );
    const isGivenToStep = (node: Node): boolean => {
      const call = isFunction(node) ? parentOf(node) : undefined;
      if (call?.type !== 'CallExpression' || is(call.callee, node)) return false;
      const isInArgument = this.calls.some((each) => each.kind === 'step' && contains(each.call, node));
      return isInArgument || wrappers.some((wrapper) => wrapper === file.functionOf(call.callee));
    };
    const leadsToFound = (call: CallExpression): boolean => {
      const helper = file.functionOf(call.callee);
      if (helper === undefined || this.isInHandler(helper)) return found.includes(call);
      return codeOf(helper, file).some((fn) => found.some((each) => contains(fn, each)));
    };
    return file.calls.filter(
      (call) =>
        replayed.some((fn) => contains(fn, call)) &&
        leadsToFound(call) &&
        this.stepAround(call) === undefined &&
        !this.calls.some((each) => each.kind === 'step' && is(each.call.arguments[1], call)) &&
        !ancestorsOf(call).some(isGivenToStep),
    );
  }

  /** The innermost step whose code has this node. */
  stepAround(node: Node): StepCall | undefined {
    for (const around of ancestorsOf(node)) {
      const step =
        this.steps.find(({ fn }) => fn === around) ??
        this.steps.find(({ code }) => code.some((fn) => fn === around));
      if (step !== undefined) return step;
    }
    return undefined;
  }

  /** An option of a step or wait, if it is written in this file. */
  optionOf(recorded: RecordedCall, name: string): Node | undefined {
    const options = optionsOf(recorded);
    return options && propertyOf(this.file.valueOf(options), name);
  }

  /** False only if its options are written out in this file, and lack this one. */
  mayHaveOption(recorded: RecordedCall, name: string): boolean {
    const options = optionsOf(recorded);
    const isSpread = recorded.call.arguments.some(({ type }) => type === 'SpreadElement');
    return isSpread || (options !== undefined && this.file.mayHave(options, name));
  }

  /** Whether it is certain to have an undo. */
  hasUndo(recorded: RecordedCall): boolean {
    const undo = this.optionOf(recorded, 'undo');
    return (
      undo !== undefined && !['Literal', 'ConditionalExpression', 'LogicalExpression'].includes(undo.type)
    );
  }

  /** Whether a cancellation lets this handler clean up. A method is not cancelled. */
  mayCleanUp({ entry: { definition } }: ContextReach): boolean {
    const [, options] = definition?.arguments ?? [];
    return !this.isMethod(definition) && (options === undefined || !this.file.mayHave(options, 'cleanup'));
  }

  /** Whether this call defines an actor. */
  isMethod(definition: CallExpression | undefined): boolean {
    return (
      definition !== undefined &&
      /^(?:define|declare)Actor$/.test(this.file.exportedNameOf(definition.callee))
    );
  }
}

function optionsOf({ kind, call }: RecordedCall): Node | undefined {
  return call.arguments[
    { receive: 1, accept: 1, cancelReminder: 3, send: 3, sendMany: 3, request: 3 }[kind] ?? 2
  ];
}

function reachOf(entry: ContextEntry, file: LintedFile): ContextReach {
  const reach: ContextReach = { entry, functions: new Set([entry.fn]), paths: new Map(), calls: [] };

  const bind = (pattern: Node | undefined, path: string): void => {
    if (pattern?.type === 'Identifier') for (const read of file.readsOf(pattern)) follow(read, path);
    else if (pattern?.type === 'AssignmentPattern') bind(pattern.left, path);
    else if (pattern?.type === 'ObjectPattern' && !path.includes('.'))
      for (const each of pattern.properties)
        if (each.type === 'RestElement') bind(each.argument, path);
        else bind(each.value, `${path}.${nameOf(each)}`);
  };

  const follow = (node: Node, path: string): void => {
    if (reach.paths.has(node)) return;
    reach.paths.set(node, path);
    const [parent, member] = [parentOf(node), memberOn(node)];
    const kind = path.replace(/^context\./, '');
    if (member !== undefined && !path.includes('.')) follow(member, `${path}.${nameOf(member)}`);
    else if (parent?.type === 'VariableDeclarator') bind(parent.id, path);
    else if (parent?.type === 'CallExpression' && is(parent.callee, node)) {
      const [name] = parent.arguments;
      if (name && recorded.includes(kind)) reach.calls.push({ kind, call: parent, name: bare(name) });
    } else if (parent?.type === 'CallExpression') {
      const helper = file.functionOf(parent.callee);
      if (helper !== undefined && (path === 'context' || recorded.includes(kind)))
        reach.functions.add(helper);
      bind(helper?.params[parent.arguments.findIndex((each) => is(each, node))], path);
    } else if (parent?.type === 'Property' && nameOf(parent) === kind && recorded.includes(kind))
      // An object such as `{ step, order }` stands for the context.
      follow(parentOf(parent) ?? parent, 'context');
    else if (parent?.type === 'SpreadElement' && path === 'context') follow(parentOf(parent) ?? parent, path);
  };

  for (const [index, path] of entry.parameters.entries())
    if (path !== undefined) bind(entry.fn.params[index], path);
  return reach;
}

function counts({ entry: { needs }, calls }: ContextReach, file: LintedFile): boolean {
  const steps = calls.filter(({ kind, call }) => kind === 'step' && call.arguments.length > 1);
  if (needs === 'distinctiveStep') return steps.some(({ call }) => isDistinctive(call, file));
  return needs === 'nothing' || steps.length > 0;
}

/** Whether the step's promise is used, and its function takes `{ key }` or it has an option of Conclave. */
function isDistinctive(call: CallExpression, file: LintedFile): boolean {
  const [, fn, options] = call.arguments;
  return (
    parentOf(call)?.type !== 'ExpressionStatement' &&
    (propertyOf(file.functionOf(fn)?.params[0], 'key') !== undefined ||
      distinctiveOptions.some((name) => options && propertyOf(file.valueOf(options), name)))
  );
}

function codeOf(fn: FunctionNode, file: LintedFile): FunctionNode[] {
  // The iteration visits the additions.
  const code = new Set([fn]);
  for (const each of code) for (const name of file.variablesIn(each)) code.add(file.functionOf(name) ?? fn);
  return [...code];
}
