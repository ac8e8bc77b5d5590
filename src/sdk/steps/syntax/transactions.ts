/**
 * Finds the steps that work in a database transaction which has begun outside them. Each is saved as soon as it ends, before the commit. If
 * the transaction is rolled back, the next one gets the saved result, and commits without that step's work.
 */
import type { AnyNode, CallExpression } from 'acorn';
import type { HandlerTree, StepCall } from './handler-tree.ts';
import { patternFor } from './name-patterns.ts';
import { contains, isLoop, nameOf } from './step-calls.ts';

/** A step whose function ends with a transaction, which has inner steps that write. If such a try has failed, their writes are gone. */
export interface TransactionalStep {
  /** The text of its function. */
  readonly fn: string;
  /** The names of those inner steps. */
  readonly writes: readonly RegExp[];
}

interface Transaction {
  /** The call that begins it. */
  readonly call: CallExpression;
  /** The name of the variable through which statements join it. */
  readonly handle: string;
  /** The position in the text at which it is committed. */
  readonly end: number;
}

/** As in Prisma, Knex, Drizzle, Sequelize, Kysely, pg-promise and Postgres.js, and the usual helpers around `pg`. */
const opener = /(?:^|\.)\$?(?:(?:with|in|run|runIn)?(?:transaction|tx)|begin)(?:\)|\(\)\s*\.execute)?$/i;
const writing =
  /\b(?:insert|update|upsert|delete|create|save|increment|decrement)(?:Into|Table|From|One|Many)?\b/i;

export function transactionsIn(tree: HandlerTree): { warnings: string[]; steps: TransactionalStep[] } {
  const calls = tree.nodes.filter((node) => node.type === 'CallExpression');
  const found = calls.flatMap((call) => withCallback(call, tree) ?? withCommit(call, calls, tree) ?? []);
  return {
    warnings: found.flatMap((transaction) => warningOf(transaction, tree) ?? []),
    steps: found.flatMap((transaction) => stepAround(transaction, tree) ?? []),
  };
}

function warningOf(transaction: Transaction, tree: HandlerTree): string | null {
  const [first] = stepsIn(transaction, tree);
  return first === undefined
    ? null
    : `step ${tree.textOf(first.name)} uses the transaction of ${transaction.handle}, and would not run again after a rollback; make the whole transaction one step, without inner steps`;
}

function stepAround(transaction: Transaction, tree: HandlerTree): TransactionalStep | null {
  const outer = tree.stepOf(transaction.call);
  if (outer === undefined || !isLastIn(outer.fn, transaction, tree)) return null;
  const writes = stepsIn(transaction, tree)
    .filter(({ fn }) => writing.test(tree.textOf(fn)))
    .flatMap(({ name }) => patternFor(name) ?? []);
  return writes.length === 0 ? null : { fn: tree.textOf(outer.fn), writes };
}

/** `db.transaction(async (tx) => …)` */
function withCallback(call: CallExpression, tree: HandlerTree): Transaction | null {
  const callback = call.arguments.find(({ type }) => type.includes('Function'));
  const [handle] = callback !== undefined && 'params' in callback ? callback.params : [];
  return handle?.type === 'Identifier' && opener.test(tree.textOf(call.callee))
    ? { call, handle: handle.name, end: call.end }
    : null;
}

/** `client.query('BEGIN')` or `const tx = await db.transaction()`, if the same function commits it. */
function withCommit(
  call: CallExpression,
  calls: readonly CallExpression[],
  tree: HandlerTree,
): Transaction | null {
  const handle = opener.test(tree.textOf(call.callee)) ? assignedName(call, tree) : sender(call, /^begin\b/i);
  if (handle === null) return null;
  const commit = calls.findLast(
    (each) =>
      each.start > call.end &&
      tree.functionAround(each) === tree.functionAround(call) &&
      (sender(each, /^commit\b/i) === handle || tree.textOf(each.callee) === `${handle}.commit`),
  );
  return commit === undefined ? null : { call, handle, end: commit.end };
}

/** The variable whose method this call gives such a statement. */
function sender({ callee, arguments: [text] }: CallExpression, statement: RegExp): string | null {
  const isStatement = text?.type === 'Literal' && statement.test(String(text.value));
  return isStatement && callee.type === 'MemberExpression' ? nameOf(callee.object) : null;
}

function assignedName(call: CallExpression, tree: HandlerTree): string | null {
  const [awaited, declarator] = tree.ancestorsOf(call);
  return awaited?.type === 'AwaitExpression' && declarator?.type === 'VariableDeclarator'
    ? nameOf(declarator.id)
    : null;
}

/** The outermost steps within the transaction that use its handle. One that only calls another service is rightly saved. */
function stepsIn({ call, handle, end }: Transaction, tree: HandlerTree): StepCall[] {
  return tree.steps.filter(
    (step) =>
      call.start < step.call.start &&
      step.call.end < end &&
      tree.stepOf(step.call) === tree.stepOf(call) &&
      tree.usesIn(step.fn).some((use) => nameOf(use) === handle),
  );
}

/** Whether the function has nothing to do after the commit but to clean up. Otherwise it may fail although the transaction stands. */
function isLastIn(fn: AnyNode, { call, end }: Transaction, tree: HandlerTree): boolean {
  const around = tree.ancestorsOf(call).filter((each) => each !== fn && contains(fn, each));
  if (tree.functionAround(call) !== fn || around.some(isLoop)) return false;
  const cleanup = around.flatMap((each) =>
    each.type === 'TryStatement' ? [each.handler, each.finalizer].flatMap((block) => block ?? []) : [],
  );
  return !tree.nodes.some(
    (node) =>
      /^(?:CallExpression|AwaitExpression|ThrowStatement)$/.test(node.type) &&
      node.end > end &&
      node.end <= fn.end &&
      !cleanup.some((block) => contains(block, node)),
  );
}
