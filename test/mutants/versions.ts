/** Placement by version. */
import { of, type Mutant } from './mutant.ts';

export const versions: readonly Mutant[] = [
  {
    rule: 'versions, placement',
    breaks: 'an agent with a lower version gets the task',
    file: 'src/domain/placement/ability.ts',
    find: 'versionIn(versions, type) >= version',
    replace: 'versionIn(versions, type) >= 0',
    tests: of('simulation/versions'),
  },
  {
    rule: 'versions, placement',
    breaks: 'an agent that announces no versions continues what a higher version has run',
    file: 'src/domain/placement/ability.ts',
    find: 'needsAnnounced !== true',
    replace: 'needsAnnounced !== null',
    tests: of('simulation/versions'),
  },
  {
    rule: 'versions, messages',
    breaks: 'a running attempt fetches a message of a higher version',
    file: 'src/runtime/leader/dispatch/workflow-pages.ts',
    find: '(message.version ?? 0) > version',
    replace: '(message.version ?? 0) < -version',
    tests: of('simulation/versions'),
  },
  {
    rule: 'versions, start',
    breaks: 'a later version becomes the start version',
    file: 'src/domain/versions/apply-versions.ts',
    find: 'Math.min(beforeRollback?.start ?? start ?? version, version)',
    replace: 'Math.max(beforeRollback?.start ?? start ?? version, version)',
    tests: of('simulation/versions'),
  },
  {
    rule: 'versions, unknown states',
    breaks: 'an attempt that did not know the state counts as a run of its version',
    file: 'src/domain/fleet/apply-task.ts',
    find: 'if (isUnknownState(attempt.error)) noteDeclined(task);',
    replace: '',
    tests: of('machines/deployment'),
  },
];
