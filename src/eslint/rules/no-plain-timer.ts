import { contains, dottedNameOf, is } from '../nodes.ts';
import { ruleOf } from '../rule.ts';

export const noPlainTimer = ruleOf(
  'A plain timer must not limit a step or wait',
  {
    timer:
      'The timer of `{{timer}}` starts again in each attempt, so a replay may decide otherwise. Use the option `timeoutMs`, or race with `sleep`.',
  },
  (workflows) => {
    const { file } = workflows;
    const calls = workflows.calls.filter(({ call }) => workflows.stepAround(call) === undefined);
    const signals = calls.flatMap((call) => workflows.optionOf(call, 'signal') ?? []);
    return file.calls
      .filter((timer) => {
        const [name, [limited]] = [dottedNameOf(timer.callee), timer.arguments];
        if (name === 'AbortSignal.timeout')
          return signals.some((signal) => contains(file.valueOf(signal), timer));
        return name === 'pTimeout' && limited && calls.some(({ call }) => is(file.valueOf(limited), call));
      })
      .map((node) => ({ node, messageId: 'timer', shown: { timer: node.callee } }));
  },
);
