/** What a definition refuses, and the defaults that an agent evaluates. */
import { of, type Mutant } from './mutant.ts';

const file = 'src/sdk/definition/run-attempt.ts';

export const definitions: readonly Mutant[] = [
  {
    rule: 'definitions',
    breaks: "a call by name overrides the retries of the actor's type",
    file: 'src/wire/messages/calls.ts',
    find: "{ ...actorDefaults, defaultsMark: 'settings' }",
    replace: '{ ...actorDefaults }',
    tests: of('http/announced-types'),
  },
  {
    rule: 'definitions',
    breaks: "the console's form overrides the retries of a type",
    file: 'src/console/views/tasks/draft.ts',
    find: '  options: {},',
    replace: "  options: { max_retries: '3' },",
    tests: of('unit/console/tasks'),
  },
  {
    rule: 'definitions',
    breaks: 'a wrapper that has lost its hook runs',
    file,
    find: 'hook !== undefined && listed.hook === undefined',
    replace: 'false',
    tests: of('definitions/wrappers'),
  },
  {
    rule: 'definitions',
    breaks: 'a wrapper that has lost its version runs',
    file,
    find: 'listed.version < version',
    replace: 'false',
    tests: of('definitions/wrappers'),
  },
  {
    rule: 'definitions',
    breaks: 'a faulty wrapper fails the runs that have begun',
    file,
    find: 'return hasRecordedWork(access)',
    replace: 'return false',
    tests: of('definitions/wrappers', 'a run that has begun waits for the corrected code'),
  },
  {
    rule: 'definitions',
    breaks: 'a task runs in the attempt that has handed it back',
    file,
    find: 'if (isHandedBack) throw',
    replace: 'if (false) throw',
    tests: of('definitions/evaluated-defaults', 'a listed wrapper runs only once the task has its defaults'),
  },
  {
    rule: 'definitions',
    breaks: 'a plain wrapper skips the defaults',
    file,
    find: '(isKnown ? run : runAfterDefaults)',
    replace: 'run',
    tests: of('definitions/evaluated-defaults', 'a plain wrapper does not lose the defaults %j'),
  },
  {
    rule: 'definitions',
    breaks: "a type's defaults change the payload that its handler gets",
    file,
    find: 'copyOfPlain(json)',
    replace: 'json',
    tests: of('definitions/evaluated-defaults', "the function cannot change the handler's payload"),
  },
  {
    rule: 'definitions',
    breaks: 'voters see a payload that the handler will not get',
    file,
    find: 'shownPayload(payload, sent))',
    replace: 'undefined)',
    tests: of('definitions/evaluated-defaults', 'voters see the payload after migrate and the schema'),
  },
];
