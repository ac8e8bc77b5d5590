/** Mutants of the lifetime of archived keys. */
import { of, type Mutant } from './mutant.ts';

const mutants: readonly Omit<Mutant, 'rule'>[] = [
  {
    breaks: 'the key of a failed task is archived',
    file: 'src/domain/archive/archived-keys.ts',
    find: "phaseOf(state, id) === 'ended'",
    replace: "phaseOf(state, id) !== 'open'",
    tests: of('archive/keys', 'follows a task that is open, or is retried'),
  },
  {
    breaks: 'an archived key ends while its actor lives',
    file: 'src/domain/archive/archived-keys.ts',
    find: ' && !isOpen(state, row.remembered)',
    replace: '',
    tests: of(
      'archive/keys',
      'keeps its answer while its actor lives, and for one window after that was dropped',
    ),
  },
  {
    breaks: 'an archived key ends with its actor',
    file: 'src/domain/fleet/apply-task.ts',
    find: 'restartArchivedWindowsOf(state, task);',
    replace: ';',
    tests: of(
      'archive/keys',
      'keeps its answer while its actor lives, and for one window after that was dropped',
    ),
  },
  {
    breaks: 'an archived key ends while its actor is failed',
    file: 'src/domain/archive/archived-keys.ts',
    find: '(isNeeded ? at : restart.at)',
    replace: 'restart.at',
    tests: of(
      'archive/keys',
      'of a page lasts while its actor is failed and one window longer, unless it had expired before',
    ),
  },
  {
    breaks: "a deleted actor's answer comes back",
    file: 'src/domain/keys/key-recipients.ts',
    find: '{ ...known, isDeleted: true }',
    replace: 'known',
    tests: of('archive/keys', 'loses its answer when its actor is deleted, and still prevents a second call'),
  },
  {
    breaks: 'an archived answer counts as gone',
    file: 'src/runtime/leader/waits/answer-waits.ts',
    find: 'this.#archived.mayHave(ticket)',
    replace: 'false',
    tests: of('archive/keys', 'gives its answer to a caller that has only the ticket'),
  },
  {
    breaks: 'a key is evicted within its window',
    file: 'src/domain/capacity/key-archiving.ts',
    find: '(block.keptTo ?? Infinity) <= at && ',
    replace: '',
    tests: of('archive/keys', 'evicts no key within its window, so new keys are refused'),
  },
  {
    breaks: 'the key of a failed actor is evicted',
    file: 'src/domain/retention/archived-key-drops.ts',
    find: ' || hasNewWindow(state, row, at)',
    replace: '',
    tests: of(
      'archive/keys',
      "evicts the oldest keys of the largest type, but not a failed actor's, and says so",
    ),
  },
  {
    breaks: 'an archived key expires during a hold',
    file: 'src/domain/archive/archived-keys.ts',
    find: 'arrivalTime(state, at)',
    replace: 'at',
    tests: of('archive/restored-keys'),
  },
];

export const archivedKeys: readonly Mutant[] = mutants.map((each) => ({ rule: 'tasks, keys', ...each }));
