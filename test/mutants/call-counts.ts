/** The rules of the counts of calls, and of the texts that must not spread or stay. */
import { of, type Mutant } from './mutant.ts';

const rule = 'Calls are counted within bounds, and their errors reach only the readers of failures';

export const callCounts: readonly Mutant[] = [
  {
    rule,
    breaks: 'a deleted actor leaves the texts of its rejections',
    file: 'src/domain/fleet/remove-task.ts',
    find: "if (kindOf(task) === 'actor') forgetRejections(state, id);",
    replace: '',
    tests: of('plain-actors/counts', 'go with a deleted actor'),
  },
  {
    rule,
    breaks: 'the public events have the errors of rejected calls',
    file: 'src/runtime/reads/events/public-fields.ts',
    find: 'calls: false',
    replace: 'calls: true',
    tests: of('http/rejected-calls', 'HTTP has the counts and the error, and no other view has the error'),
  },
  {
    rule,
    breaks: 'every name that a caller sends gets a label',
    file: 'src/domain/calls/calls-feature.ts',
    find: 'isUnknown === true ?',
    replace: 'false ?',
    tests: of('plain-actors/counts', 'names that are no methods share one label and one group'),
  },
  {
    rule,
    breaks: "the history keeps a deleted task's failure after the ledger is purged",
    file: 'src/runtime/reads/past/moments.ts',
    find: 'bareText === undefined || line.sequence >= first',
    replace: 'true',
    tests: of(
      'unit/reads/removal-rows',
      'a reader forgets the failures of a deleted task when the ledger is purged, whichever comes first',
    ),
  },
];
