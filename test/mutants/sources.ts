/** Mutants of `defineSource`. */
import { of, type Mutant } from './mutant.ts';

const mutants: readonly Omit<Mutant, 'rule'>[] = [
  {
    breaks: 'a commit is stored twice',
    file: 'src/domain/sources/commits.ts',
    find: 'advance.after === committedPosition(source) &&',
    replace: '',
    tests: of('sources/commits', 'a commit must continue the position'),
  },
  {
    breaks: 'another task moves a source',
    file: 'src/domain/sources/commits.ts',
    find: 'source?.task === spec.id',
    replace: 'source !== undefined',
    tests: of('sources/commits', 'a commit must continue the position'),
  },
  {
    breaks: 'a hold keeps a source from reading',
    file: 'src/domain/pauses/pauses.ts',
    find: 'hold !== null && isSourceTask(task)',
    replace: 'false',
    tests: of(
      'sources/timeouts',
      'a source reads during the hold after a restore, so its messages come before their timeouts',
    ),
  },
  {
    breaks: 'a paused source commits',
    file: 'src/domain/sources/commits.ts',
    find: 'if (pause === undefined) return null;',
    replace: 'return null;',
    tests: of('sources/lifecycle', 'a pause refuses the next commit, and the lag is still measured'),
  },
  {
    breaks: 'a source drops a message without a recipient',
    file: 'src/domain/sources/commits.ts',
    find: "if (found.kind === 'refused') return found;",
    replace: '',
    tests: of('sources/refusals', 'a refused message is kept alone, and its retry routes it again'),
  },
  {
    breaks: 'a source overfills a backlog',
    file: 'src/domain/sources/commits.ts',
    find: 'hasLimits ? fullBacklogOf(state, sends) : null',
    replace: 'null',
    tests: of('sources/room', 'a full backlog makes the source wait, and names the recipient'),
  },
  {
    breaks: 'a source exceeds tasksMax',
    file: 'src/domain/sources/commits.ts',
    find: 'added > 0 &&',
    replace: 'false &&',
    tests: of('sources/room', 'a full fleet leaves the rest in the stream'),
  },
  {
    breaks: 'lost attempts fail a source',
    file: 'src/domain/tasks/interruptions.ts',
    find: 'if (isSourceTask(spec)) return null;',
    replace: '',
    tests: of('sources/lifecycle', 'no number of lost attempts fails it'),
  },
  {
    breaks: 'the handler of all types gets a source',
    file: 'src/domain/placement/ability.ts',
    find: 'if (source !== undefined)',
    replace: 'if (false)',
    tests: of('sources/lifecycle', 'it takes no slot, and waits for an agent that has announced it'),
  },
  {
    breaks: 'step keys depend on the task of a source',
    file: 'src/domain/reports/seeded-changes.ts',
    find: 'if (task.spec.source !== undefined)',
    replace: 'if (false)',
    tests: of('sources/delivery', 'step keys and uuids survive a restore and another task of the source'),
  },
  {
    breaks: 'a source skips what was trimmed while it ran',
    file: 'src/sdk/sources/cursor.ts',
    find: 'if (stream.first <= gapStart)',
    replace: 'if (true)',
    tests: of('sources/stops', 'a stream that is trimmed beyond the position stops it until a seek'),
  },
  {
    breaks: 'a source continues in another stream of the same name',
    file: 'src/sdk/sources/cursor.ts',
    find: 'created !== this.created',
    replace: 'false',
    tests: of('sources/stops', 'a replaced stream stops it, however long the new one is'),
  },
  {
    breaks: 'a start overtakes an earlier message',
    file: 'src/sdk/sources/batches.ts',
    find: 'isFull || overtakes',
    replace: 'isFull',
    tests: of('sources/delivery', 'what a message causes does not depend on its batch'),
  },
  {
    breaks: 'a lost delivery goes unnoticed',
    file: 'src/nats/sources/pull.ts',
    find: 'position.delivery !== this.#deliveries + 1',
    replace: 'false',
    tests: of('sources/readers', 'a delivery that is lost on its way is read again'),
  },
  {
    breaks: 'a heartbeat passes over a lost delivery',
    file: 'src/nats/sources/pull.ts',
    find: "Number(headers['Nats-Last-Consumer']) !== this.#deliveries",
    replace: 'false',
    tests: of('sources/readers', 'a delivery that is lost on its way is read again'),
  },
];

export const sources: readonly Mutant[] = mutants.map((each) => ({ rule: 'sources', ...each }));
