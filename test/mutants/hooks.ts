/** Hooks, async contexts, and what tasks and messages carry. */
import { of, type Mutant } from './mutant.ts';

export const hooks: readonly Mutant[] = [
  {
    rule: 'hooks',
    breaks: 'an attempt runs in the async context of its assignment',
    file: 'src/sdk/hooks/surround.ts',
    find: 'joining.runInAsyncScope(inOwnContext, undefined, run)',
    replace: 'inOwnContext(run)',
    tests: of('hooks/around', 'what an attempt or call enters reaches no other'),
  },
  {
    rule: 'hooks',
    breaks: 'a hook that calls run twice repeats the work',
    file: 'src/sdk/hooks/user-hooks.ts',
    find: 'if (inner.hasBegun) return outcome;',
    replace: '',
    tests: of('hooks/around', 'the work runs once under a hook that %s'),
  },
  {
    rule: 'hooks',
    breaks: 'a wrapper loses what its definition declares',
    file: 'src/sdk/definition/binding.ts',
    find: '{ [bindingKey]: binding }',
    replace: '{}',
    tests: of('hooks/around', 'a wrapped machine runs its promises, each inside the hooks'),
  },
  {
    rule: 'hooks',
    breaks: "a method's child gets the tenant of the actor's creator",
    file: 'src/domain/reports/carried-changes.ts',
    find: 'call ?? task.durable?.call ?? last',
    replace: 'undefined',
    tests: of(
      'hooks/carried',
      "a method and its children have what the call carries, and nothing of the actor's creator",
    ),
  },
];
