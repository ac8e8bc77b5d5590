import { ruleOf } from '../rule.ts';

export const noTimerOutsideStep = ruleOf(
  'A workflow must not set a timer outside its steps',
  {
    timer:
      "The timer of `{{timer}}` starts again in each replay, and a crash loses it. Use the context's `sleep(name, ms)`, or move it into a step.",
  },
  (workflows) =>
    workflows
      .replayedCalls(({ callee }) => /^set(?:Timeout|Interval)$/.test(workflows.file.libraryNameOf(callee)))
      .map((node) => ({ node, messageId: 'timer', shown: { timer: node.callee } })),
);
