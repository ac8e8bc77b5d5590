/** Mutants of `onFailure`. */
import { of, type Mutant, type Tests } from './mutant.ts';

const named = (name: string): Tests => of('hooks/on-failure', name);

const mutants: readonly Omit<Mutant, 'rule'>[] = [
  {
    breaks: 'a child whose name is in use gets a hook',
    file: 'src/domain/failure-hooks/apply-failure-hooks.ts',
    find: ' || isRefusedChild(event)',
    replace: '',
    tests: named('a child whose parent catches it has one, and a child whose name is in use has none'),
  },
  {
    breaks: 'a retry erases the error of a failure that waits for its hook',
    file: 'src/domain/fleet/apply-task.ts',
    find: 'keepErrorForHook(state, task);',
    replace: '',
    tests: named('a full fleet admits 100 open hooks, and keeps the other failures until they have theirs'),
  },
  {
    breaks: 'a task is dropped before its hook is submitted',
    file: 'src/domain/retention/task-retention.ts',
    find: 'state.dueHooks.has(id) || ',
    replace: '',
    tests: named('a full fleet admits 100 open hooks, and keeps the other failures until they have theirs'),
  },
  {
    breaks: 'a task is deleted before its hook is submitted',
    file: 'src/domain/retention/erasure-feature.ts',
    find: 'state.dueHooks.has(spec.id)',
    replace: 'false',
    tests: named('a full fleet admits 100 open hooks, and keeps the other failures until they have theirs'),
  },
  {
    breaks: 'a full fleet admits any number of hooks',
    file: 'src/domain/tasks/decide-failure-hooks.ts',
    find: ' || !admitsHook(context)',
    replace: '',
    tests: named('a full fleet admits 100 open hooks, and keeps the other failures until they have theirs'),
  },
  {
    breaks: 'two failures of a task share their step keys',
    file: 'src/domain/tasks/decide-failure-hooks.ts',
    find: 'task.keySeed ?? id, number]',
    replace: 'task.keySeed ?? id]',
    tests: named('that fails again has another hook, with other step keys'),
  },
  {
    breaks: 'a hook that is repeated after a restore has new step keys',
    file: 'src/domain/tasks/decide-failure-hooks.ts',
    find: 'canSeed(context) &&',
    replace: 'false &&',
    tests: named('after a restore, a repeated hook waits for the end of the hold and has the same step keys'),
  },
  {
    breaks: 'a hook goes to an agent that has not announced it',
    file: 'src/domain/placement/eligibility/rules.ts',
    find: 'if (isHook === true)',
    replace: 'if (false)',
    tests: named('neither * nor a plain handler of that name gets it'),
  },
  {
    breaks: 'a retried task runs beside its hook',
    file: 'src/domain/placement/order/task-order.ts',
    find: '!waitsForHook(this.#state, task.spec)',
    replace: 'true',
    tests: named('waits until the open hook %s'),
  },
  {
    breaks: 'a hook outlives the code that had it',
    file: 'src/domain/failure-hooks/announced-hooks.ts',
    find: 'failureHooks.has(type) &&',
    replace: 'false &&',
    tests: named('none is submitted once the last agent with the hook %s'),
  },
  {
    breaks: 'an open hook keeps the payload of a deleted task',
    file: 'src/domain/retention/erasure-feature.ts',
    find: 'markHooksOfDeleted(state, id as TaskId);',
    replace: '',
    tests: named('a deletion takes an %s hook and its large payload along'),
  },
  {
    breaks: 'a payload that cannot be read now counts as lost',
    file: 'src/runtime/leader/values/cold-payloads.ts',
    find: 'errorKinds[outcome.problem.code].isRetryable',
    replace: 'false',
    tests: named('the payload of a cold task once the stream can be read, also from a new leader'),
  },
  {
    breaks: 'one bulk retry takes a task and its hook',
    file: 'src/domain/tasks/hook-retries.ts',
    find: ' || this.#retried.has(hook.owner)',
    replace: '',
    tests: of('hooks/retries', 'a bulk retry of a task leaves out its hook that %s, then and later'),
  },
  {
    breaks: 'a bulk retry takes the hook of an earlier failure',
    file: 'src/domain/failure-hooks/outdated-hooks.ts',
    find: ' || (owner.endedAt ?? Infinity) > hook.submittedAt',
    replace: '',
    tests: of(
      'hooks/retries',
      'a bulk retry takes only the hook of the latest failure, unless it names another',
    ),
  },
  {
    breaks: 'a hook forgets the retry of its task when that is dropped',
    file: 'src/domain/fleet/remove-task.ts',
    find: 'markOutdatedHooks(state, task);',
    replace: '',
    tests: of('hooks/retries', 'a bulk retry after the drop of a task that %s'),
  },
  {
    breaks: "a hook goes to a lower version than its payload's",
    file: 'src/domain/placement/eligibility/requirement.ts',
    find: 'payloadVersion > version ?',
    replace: 'false ?',
    tests: of('hooks/versions', "if the agent with the payload's version %s, version %i gets the hook"),
  },
];

export const failureHooks: readonly Mutant[] = mutants.map((each) => ({ rule: 'failure hooks', ...each }));
