import { ancestorsOf, contains, functionAround, nameOf, receiverOf } from '../nodes.ts';
import { ruleOf } from '../rule.ts';
import { isWait } from '../workflows.ts';

export const noReleaseAfterWait = ruleOf(
  'A connection or lock must not be held during a wait',
  {
    held: 'A suspension runs no `finally`, so `{{release}}` is skipped when the task waits. Take and release connections and locks inside one step.',
  },
  (workflows) => {
    const { file } = workflows;
    const waits = workflows.calls.filter(isWait);
    return file.calls
      .filter(
        (call) =>
          /^(?:release|unlock)$/.test(nameOf(call.callee)) && receiverOf(call) && call.arguments.length === 0,
      )
      .filter((release) => {
        const fn = functionAround(release);
        // Such code may also release it when its signal is aborted, which a suspension does.
        if (fn === undefined || /['"`]abort['"`]|\bonabort\b/.test(file.textOf(fn))) return false;
        return ancestorsOf(release, fn).some(
          (each) =>
            each.type === 'TryStatement' &&
            contains(each.finalizer, release) &&
            waits.some(({ call }) => contains(each.block, call)),
        );
      })
      .map((node) => ({ node, messageId: 'held', shown: { release: node } }));
  },
);
