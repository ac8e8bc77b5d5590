import { ruleOf } from '../rule.ts';
import { isWait } from '../workflows.ts';

export const noWaitInStep = ruleOf(
  'A step must not wait, or call now()',
  {
    wait: '`{{callee}}` is called inside step {{step}}, which cannot suspend, so the task fails. Move it out of the step.',
    now: '`{{callee}}()` throws inside step {{step}}. Call it before the step, or use `Date.now()` here.',
  },
  (workflows) => {
    const waits = workflows.calls.filter(isWait).map(({ call }) => call);
    const times = workflows.file.calls.filter(({ callee }) => workflows.holds(callee, 'context.now'));
    return [...waits, ...times].flatMap((node) => {
      const step = workflows.stepAround(node);
      if (step === undefined) return [];
      const shown = { callee: node.callee, step: step.name };
      return { node, messageId: waits.includes(node) ? 'wait' : 'now', shown };
    });
  },
);
