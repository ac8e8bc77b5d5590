/** How operators move a source, and learn that it has stalled. */
import { of, type Mutant } from './mutant.ts';

export const sourceOperations: readonly Mutant[] = [
  {
    rule: 'sources',
    breaks: 'a seek whose reply was lost is applied again, and repeats messages',
    file: 'src/runtime/leader/endpoints/source-requests.ts',
    find: 'nameOf(body,',
    replace: 'nameOf({},',
    tests: of('sources/surfaces', 'a seek that is sent again is not applied again'),
  },
  {
    rule: 'sources',
    breaks: 'a client may move a source',
    file: 'src/wire/operations.ts',
    find: "subject: 'remove', field: 'source'",
    replace: "subject: 'retry', field: 'source'",
    tests: of(
      'sources/permissions',
      'a connection with the role alone reads, and only an operator may seek and remove',
    ),
  },
  {
    rule: 'sources',
    breaks: 'a source that has stopped leaves the fleet healthy',
    file: 'src/runtime/leader/work-health/stalled-sources.ts',
    find: "['stopped', 'waiting']",
    replace: "['waiting']",
    tests: of('sources/operations', 'a cancelled source is reported until an agent joins'),
  },
];
