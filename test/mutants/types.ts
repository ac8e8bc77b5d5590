/** Announced types: their defaults, and the agents that may take a task with an approval. */
import { of, type Mutant } from './mutant.ts';

export const announcedTypes: readonly Mutant[] = [
  {
    rule: 'types',
    breaks: 'an agent without the approval gets a task that others would ask for',
    file: 'src/domain/placement/eligibility/rules.ts',
    find: 'announcesOneOf(ability, type, askers)',
    replace: 'announcesOneOf(ability, type, askers && null)',
    tests: of('types/approvals', 'an agent without the approval gets no task, and `explain` says why'),
  },
  {
    rule: 'types',
    breaks: 'a begun run waits for an agent with the approval',
    file: 'src/domain/placement/eligibility/requirement.ts',
    find: ' || hasRecordedWork(task))',
    replace: ')',
    tests: of('types/approvals', 'a begun run and its successor stay with the agent that has no approval'),
  },
  {
    rule: 'types',
    breaks: 'an agent without defaults runs a task that others would give them to',
    file: 'src/domain/placement/eligibility/rules.ts',
    find: 'announcesOneOf(ability, type, preferences?.evaluators)',
    replace: 'announcesOneOf(ability, type, preferences && null)',
    tests: of('types/defaults', 'are evaluated by an agent that has them, unless none can take the task'),
  },
  {
    rule: 'types',
    breaks: "a type's defaults win over the submitter's options",
    file: 'src/domain/tasks/type-defaults.ts',
    find: 'const overruled = new Set(own);',
    replace: 'const overruled = new Set<string>();',
    tests: of(
      'types/defaults',
      "lose to the submitter's options, also to those that equal the fleet's defaults",
    ),
  },
  {
    rule: 'types',
    breaks: 'a task that exists gets a name from its defaults',
    file: 'src/domain/reports/decide-defaults.ts',
    find: 'if (identity !== undefined)',
    replace: "if (identity === '')",
    tests: of('types/defaults', 'fail the task with INVALID before it runs if they are %j'),
  },
  {
    rule: 'types',
    breaks: 'a lower version decides the defaults',
    file: 'src/domain/types/known-types.ts',
    find: '>= (highest?.definition.version ?? 0)',
    replace: '>= 0',
    tests: of(
      'types/defaults',
      'come from the highest version in service, or else from the last one that was',
    ),
  },
  {
    rule: 'types',
    breaks: 'tasks are placed before the agents have announced their types',
    file: 'src/runtime/leader/watches/type-watch.ts',
    find: 'return this.#awaited.length > 0;',
    replace: 'return false;',
    tests: of(
      'types/upgrade',
      'no task passes a slow agent that has yet to announce its approval and defaults',
    ),
  },
];
