import { ruleOf } from '../rule.ts';
import { readsClock, readsTemporalClock } from '../sources.ts';
import { isUnstableValue, matters } from './no-unstable-value.ts';

/** Temporal has no operators, so times are compared by its static functions and by these methods. */
const ofTemporal = /(?:^|\.)Temporal\.|\.(?:since|until|equals)$/;

export const noUnstableTemporal = ruleOf(
  'A time that is read or compared with Temporal should come from a step if steps depend on it',
  {
    unstable:
      "`{{value}}` has another value each time this code runs, and a step or wait depends on it. Return it from a step: `await step('name', () => {{value}})`.",
  },
  (workflows) =>
    workflows.file.nodes
      .filter((node) => (readsTemporalClock(node) || readsClock(node)) && workflows.isInHandler(node))
      .filter((node) => matters(node, false, workflows, ofTemporal) && !isUnstableValue(node, workflows))
      .map((node) => ({ node, messageId: 'unstable', shown: { value: node } })),
);
