import type { Node } from 'estree';
import type { LintedFile } from '../linted-file.ts';
import { ancestorsOf, contains, endOf, functionAround, is, nameOf, parentOf, startOf } from '../nodes.ts';
import { ruleOf } from '../rule.ts';
import type { RecordedCall, Workflows } from '../workflows.ts';

interface Catch {
  /** The `catch` clause, or the callback of a promise's `catch`. */
  readonly handler: Node;
  /** The statement or expression that goes on after it. */
  readonly whole: Node;
}

export const noSwallowedCancellation = ruleOf(
  'A catch that goes on must rethrow Cancelled',
  {
    swallowed:
      'This also catches a cancellation, after which {{next}} still runs. Rethrow what you do not expect, as in `if (error instanceof Cancelled) throw error`.',
  },
  (workflows) =>
    workflows.reaches.flatMap((reach) => {
      const { file } = workflows;
      const { entry, calls } = reach;
      // In a run with undos, every later step throws `Cancelled` again.
      if (!workflows.mayCleanUp(reach) || calls.some((each) => workflows.hasUndo(each))) return [];
      const cancellable = calls.filter((each) => isCancellable(each, workflows));
      return cancellable.flatMap(({ call }) => {
        const caught = catchAround(call);
        if (caught === undefined || mayRethrow(caught.handler, file) || endsHandler(caught, entry.fn))
          return [];
        const next = cancellable.find((each) => follows(each.call, caught.whole, file));
        return next === undefined
          ? []
          : { node: caught.handler, messageId: 'swallowed', shown: { next: next.name } };
      });
    }),
);

/** Work in a `catch` or `finally` is taken for a cleanup, which gets no `Cancelled`. */
function isCancellable(recorded: RecordedCall, workflows: Workflows): boolean {
  const { call } = recorded;
  if (workflows.optionOf(recorded, 'cancellable') !== undefined || workflows.stepAround(call)) return false;
  return !ancestorsOf(call).some((each) => {
    const parent = parentOf(each);
    if (each.type === 'CatchClause' || (parent?.type === 'TryStatement' && is(parent.finalizer, each)))
      return true;
    return (
      parent?.type === 'CallExpression' &&
      is(parent.arguments[0], each) &&
      /^(?:catch|finally)$/.test(nameOf(parent.callee))
    );
  });
}

/** The innermost one that gets the call's error. */
function catchAround(call: Node): Catch | undefined {
  for (const whole of ancestorsOf(call)) {
    if (whole.type === 'TryStatement' && whole.handler && contains(whole.block, call))
      return { handler: whole.handler, whole };
    const isCatch =
      whole.type === 'CallExpression' && nameOf(whole.callee) === 'catch' && contains(whole.callee, call);
    if (isCatch && whole.arguments[0] !== undefined) return { handler: whole.arguments[0], whole };
  }
  return undefined;
}

/** Also through a function of this file. A callback from another file may do anything. */
function mayRethrow(handler: Node, file: LintedFile): boolean {
  const own = handler.type === 'CatchClause' ? handler : file.functionOf(handler);
  if (own === undefined) return true;
  const code = [own, ...file.variablesIn(own).flatMap((name) => file.functionOf(name) ?? [])];
  return file.nodes.some(
    (node) =>
      (node.type === 'ThrowStatement' || /^(?:Cancelled|reject|throwIfAborted)$/.test(nameOf(node))) &&
      code.some((each) => contains(each, node)),
  );
}

function endsHandler({ handler }: Catch, entry: Node): boolean {
  if (handler.type !== 'CatchClause' || functionAround(handler) !== entry) return false;
  return handler.body.body.at(-1)?.type === 'ReturnStatement';
}

/** Whether the call comes after this code, in its function or in one that uses that. */
function follows(call: Node, code: Node, file: LintedFile): boolean {
  // The iteration visits the additions.
  const places = new Set([code]);
  for (const place of places) {
    const fn = functionAround(place);
    if (fn === undefined) continue;
    if (contains(fn, call) && startOf(call) >= endOf(place)) return true;
    for (const mention of file.mentionsOf(fn)) places.add(mention);
  }
  return false;
}
