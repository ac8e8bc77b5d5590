/** The rules of edits of large states, and of the calls that an actor's attempt is sent. */
import { of, type Mutant, type Tests } from './mutant.ts';

const edits = (title: string): Tests => of('simulation/values/large-edits', title);

const rows: readonly Omit<Mutant, 'rule'>[] = [
  {
    breaks: 'a call that was held back does not wake its actor',
    file: 'src/domain/workflows/workflow-state.ts',
    find: 'durable.window !== undefined && durable.call === undefined',
    replace: 'false',
    tests: of('plain-actors/backlog', 'calls without steps behind calls with steps get batches that double'),
  },
  {
    breaks: 'a replay holds calls back in a format that did not',
    file: 'src/domain/workflows/call-window.ts',
    find: 'format >= introducedIn.callWindows',
    replace: 'format > 0',
    tests: of('migrations/histories'),
  },
  {
    breaks: 'an edit of a large state is applied to another text than the one that it was made from',
    file: 'src/runtime/leader/requests/read-edits.ts',
    find: 'large?.before !== before.hash',
    replace: 'large === undefined',
    tests: edits('an edit of another text than the stored one is refused, and the whole state is uploaded'),
  },
  {
    breaks: 'edits make a state too large to be uploaded again',
    file: 'src/runtime/leader/values/leader-values.ts',
    find: 'after.bytes <= this.uploads.valueBytesMax',
    replace: 'after.bytes > 0',
    tests: edits('edits do not take a state beyond the size that can be uploaded'),
  },
  {
    breaks: 'the edits of busy states take any amount of memory',
    file: 'src/runtime/leader/values/edit-merger.ts',
    find: '!this.#isAbove(REFUSED_SHARE)',
    replace: 'true',
    tests: edits('of busy states stay within their share'),
  },
  {
    breaks: 'a merge is recorded for a state that has changed since it was read',
    file: 'src/domain/cold/merged-edits.ts',
    find: '?.hash !== written.hash',
    replace: ' === undefined',
    tests: edits('are not merged into a state that has changed meanwhile'),
  },
  {
    breaks: 'a merged state is stored under a hash that only its agent has claimed',
    file: 'src/runtime/leader/values/edit-merger.ts',
    find: "digest.digest('base64url') === hash ? text : null",
    replace: 'text',
    tests: edits('are not merged under a hash that their text does not have'),
  },
];

export const callCosts: readonly Mutant[] = rows.map((row) => ({
  rule: 'A call costs what it changes',
  ...row,
}));
