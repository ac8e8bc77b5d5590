/** What a definition refuses, and the defaults that an agent evaluates. */
import { of, type Mutant } from './mutant.ts';

const file = 'src/sdk/definition/run-attempt.ts';

export const definitions: readonly Mutant[] = [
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
    find: 'return hasRecordedWork(context)',
    replace: 'return false',
    tests: of('definitions/wrappers', 'a run that has begun waits for the corrected code'),
  },
];
