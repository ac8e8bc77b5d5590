import type { CallExpression, Node } from 'estree';
import type { LintedFile } from '../linted-file.ts';
import { ancestorsOf, endOf, functionAround, isFunction, nameOf, receiverOf, startOf } from '../nodes.ts';
import { ruleOf } from '../rule.ts';
import type { StepCall } from '../workflows.ts';

interface Transaction {
  /** The call that begins it. */
  readonly begin: CallExpression;
  /** The variable through which statements join it. */
  readonly handle: Node;
  /** The call with which it is committed. */
  readonly commit: Node;
}

/** As in Prisma, Knex, Drizzle, Sequelize, Kysely, pg-promise and Postgres.js, and the usual helpers around `pg`. */
const opener = /^\$?(?:(?:with|in|run|runIn)?(?:transaction|tx)|begin)$/i;
/** A method such as `insertInto`, or a text that begins with such a statement. */
const writing =
  /\.(?:insert|update|upsert|delete|create|save|increment|decrement)(?:Into|Table|From|One|Many)?\(|['"`]\s*(?:insert\s+into|delete\s+from|update\s+\S+\s+set)\b/i;

export const noStepInTransaction = ruleOf(
  'A step must not write in a database transaction that has begun outside it',
  {
    inside:
      'Step {{step}} is saved before `{{handle}}` commits, and would not run again after a rollback. Make the whole transaction one step, without inner steps.',
  },
  (workflows) => {
    const { file, steps } = workflows;
    return file.calls
      .flatMap((call) => withCallback(call) ?? withCommit(call, file) ?? [])
      .flatMap(({ begin, handle, commit }) =>
        steps
          .filter(({ call }) => startOf(begin) < startOf(call) && endOf(call) <= endOf(commit))
          .filter(({ call }) => workflows.stepAround(call) === workflows.stepAround(begin))
          .filter((step) => writes(step, handle, file))
          .map(({ name }) => ({ node: name, messageId: 'inside', shown: { step: name, handle } })),
      );
  },
);

/** A step that only reads, or calls another service, is rightly saved. One whose result is not used can only be there for its effect. */
function writes({ call, fn }: StepCall, handle: Node, file: LintedFile): boolean {
  const uses = file.variablesIn(fn).filter((each) => file.variableOf(each) === file.variableOf(handle));
  const isUnused =
    ancestorsOf(call).find(({ type }) => type !== 'AwaitExpression')?.type === 'ExpressionStatement';
  return uses.some((use) => {
    const statement = queryAround(use);
    const isOutermost = ancestorsOf(statement, fn).every(({ type }) => type !== 'CallExpression');
    return writing.test(file.textOf(statement)) || (isUnused && isOutermost);
  });
}

/** The chain of calls that begins with the handle, as in `tx('moves').insert(row)`, or the call that is given the handle. */
function queryAround(handle: Node): Node {
  let query = handle;
  for (const parent of ancestorsOf(handle)) {
    const isGiven =
      !/Call|Tagged/.test(query.type) && /^(?:Property|ObjectExpression|CallExpression)$/.test(parent.type);
    if (!isGiven && startOf(parent) !== startOf(query)) break;
    query = parent;
  }
  return query;
}

/** `db.transaction(async (tx) => …)`, or `db.transaction().execute(async (tx) => …)` */
function withCallback(call: CallExpression): Transaction | undefined {
  const receiver = receiverOf(call);
  const { callee } =
    nameOf(call.callee) === 'execute' && receiver?.type === 'CallExpression' ? receiver : call;
  const handle = (call.arguments as Node[]).find(isFunction)?.params[0];
  return handle?.type === 'Identifier' && opener.test(nameOf(callee))
    ? { begin: call, handle, commit: call }
    : undefined;
}

/** `client.query('BEGIN')` or `const tx = await db.transaction()`, if the same function commits it. */
function withCommit(begin: CallExpression, file: LintedFile): Transaction | undefined {
  const handle = sends(begin, /^begin\b/i)
    ? receiverOf(begin)
    : opener.test(nameOf(begin.callee)) && holderOf(begin);
  if (!handle) return undefined;
  const commit = file.calls.find((call) => {
    const receiver = receiverOf(call);
    return (
      (sends(call, /^commit\b/i) || nameOf(call.callee) === 'commit') &&
      startOf(call) >= endOf(begin) &&
      receiver !== undefined &&
      file.variableOf(receiver) === file.variableOf(handle) &&
      functionAround(call) === functionAround(begin)
    );
  });
  return commit && { begin, handle, commit };
}

function sends({ arguments: [text] }: CallExpression, statement: RegExp): boolean {
  return text?.type === 'Literal' && statement.test(String(text.value));
}

function holderOf(call: Node): Node | undefined {
  const [awaited, declarator] = ancestorsOf(call);
  return awaited?.type === 'AwaitExpression' && declarator?.type === 'VariableDeclarator'
    ? declarator.id
    : undefined;
}
