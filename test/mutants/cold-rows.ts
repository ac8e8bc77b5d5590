/** The invariants of cold rows, which docs/internals/design/archive.md lists. */
import { of, type Mutant } from './mutant.ts';

const cold = (name: string): Mutant['tests'] => of('archive/cold-rows', name);

export const coldRows: readonly Mutant[] = [
  {
    breaks: 'a scan still counts a task that was recalled',
    file: 'src/runtime/reads/cold/cold-scans.ts',
    find: 'else scan.matches.remove(task);',
    replace: '',
    tests: of(
      'archive/cold-lists',
      'a kept scan follows the tasks that are recalled, change and go cold again',
    ),
  },
  {
    breaks: 'a list leaves out the tasks of a block that the directory lacks',
    file: 'src/runtime/reads/cold/cold-scans.ts',
    find: 'return columns === undefined ? loading : tooVaried;',
    replace: "return columns === undefined ? 'done' : tooVaried;",
    tests: of(
      'archive/cold-blocks',
      'a list is refused while the directory lacks a block, and never leaves its tasks out',
    ),
  },
  {
    breaks: 'a merge revives a row that was recalled during its write',
    file: 'src/runtime/leader/values/block-merger.ts',
    find: '(isLive(each) ? each.row : null)',
    replace: 'each.row',
    tests: of('archive/cold-blocks', 'a task that is recalled while its block is merged is live only once'),
  },
  {
    breaks: 'a directory waits for a block that was merged',
    file: 'src/runtime/archive/directory.ts',
    find: "if ('from' in event)",
    replace: "if ('never' in event)",
    tests: of(
      'archive/cold-blocks',
      'a directory stops waiting for the blocks that are merged while it loads',
    ),
  },
  {
    breaks: 'the long logs of a row become garbage',
    file: 'src/domain/fleet/cold-rows.ts',
    find: 'if (kept.includes(segment))',
    replace: 'if (kept.includes(segment) && false)',
    tests: of(
      'archive/cold-logs',
      'a long history stays in the stream: it is read without a recall, and a recall does not carry it',
    ),
  },
  {
    breaks: 'compaction trusts a damaged list, and evicts the logs of the rows that it lacks',
    file: 'src/runtime/leader/values/cold-log-mover.ts',
    find: 'parseTaskId(id, genesis) === null',
    replace: 'parseTaskId(id, genesis) === undefined',
    tests: of('archive/cold-logs', 'compaction finds the rows of a pack whose list of tasks is damaged'),
  },
  {
    breaks: 'a past list has the present row of a task that was recalled since',
    file: 'src/runtime/reads/past/past-blocks.ts',
    find: '      this.#wanted.clear(chainOf(row.id));\n',
    replace: '',
    tests: cold('a list of a past state has its cold tasks as they were, also after their blocks are gone'),
  },
  {
    breaks: 'a row replaces a task that has changed since it was written',
    file: 'src/runtime/leader/archive/cold-row-writer.ts',
    find: ' && areAlike(rowOfColdTask(state, task), before)',
    replace: '',
    tests: cold('a reminder that is set while the row is written is not lost'),
  },
  {
    breaks: 'a recalled task stays cold as well',
    file: 'src/domain/fleet/cold-rows.ts',
    find: '  setColdChain(state, chainOf(id), false);\n',
    replace: '',
    tests: cold('a cold actor leaves nothing in the state, is read in place, and comes back for a call'),
  },
  {
    breaks: 'a decision takes a cold task for absent',
    file: 'src/domain/base/cold-tasks.ts',
    find: 'guarded !== null && isCold(guarded, id)',
    replace: 'guarded !== null && isCold(guarded, "")',
    tests: cold('the lookup of a cold task throws in apply, and refuses a request that has not declared it'),
  },
  {
    breaks: 'the name of a cold task is absent while the directory loads',
    file: 'src/domain/archive/addresses.ts',
    find: "return kind !== 'key' && address",
    replace: "return kind === 'run' && address",
    tests: cold('while its block or the directory cannot be read, a call waits and creates no second actor'),
  },
  {
    breaks: 'an undeclared name is absent while the directory loads',
    file: 'src/runtime/leader/gate/lookup-check.ts',
    find: 'mayBeCold || ',
    replace: '',
    tests: cold('an incomplete directory proves no name absent, even to a request that has not declared it'),
  },
  {
    breaks: 'a parent becomes a row while its child is in memory',
    file: 'src/domain/fleet/cold-obstacles.ts',
    find: ' || !isCold(state, id)',
    replace: '',
    tests: of('archive/cold-families', 'a parent stays in memory while one of its children does'),
  },
  {
    breaks: 'a cold child is not cancelled with its parent',
    file: 'src/domain/workflows/apply-workflow.ts',
    find: ' || isCold(state, child.id)',
    replace: '',
    tests: of('archive/cold-families', 'a cold orphan is cancelled once its block can be read'),
  },
  {
    breaks: 'the names of lost cold tasks become free without a request for that',
    file: 'src/runtime/leader/values/cold-loss.ts',
    find: 'this.#keepsNames || mayReset',
    replace: 'this.#keepsNames || mayReset || true',
    tests: of(
      'archive/cold-losses',
      'without their names, cold tasks are given up only on request, and those with keys fail',
    ),
  },
  {
    breaks: 'a cached row is recalled after its chain was given up',
    file: 'src/runtime/leader/values/cold-loss.ts',
    find: '    for (const block of this.#left()) this.#reader.forget(block);\n',
    replace: '',
    tests: of('archive/cold-losses', 'between two steps of a loss, no row is recalled from the cache'),
  },
  {
    breaks: 'a lost cold task frees its name',
    file: 'src/runtime/leader/values/cold-loss.ts',
    find: 'name: names?.[index] || undefined,',
    replace: 'name: undefined,',
    tests: of(
      'archive/cold-losses',
      'a lost actor fails, cannot be retried into a new state, and keeps its name until it is deleted',
    ),
  },
  {
    breaks: 'a past list leaves out its cold tasks without a word',
    file: 'src/runtime/reads/views/task-pages.ts',
    find: 'unlisted > 0 ? { unlisted } : {}',
    replace: '{}',
    tests: cold('a list of a past state with too many cold tasks counts those that may match as unlisted'),
  },
  {
    breaks: 'a cold task can be dropped',
    file: 'src/domain/archive/blocks.ts',
    find: "  assert(block.kind !== 'cold', 'a cold task is dropped');\n",
    replace: '',
    tests: cold('no deletion, age or eviction selects a cold task'),
  },
  {
    breaks: 'the timer of a block is later than that of a row',
    file: 'src/domain/archive/blocks.ts',
    find: 'Math.min(...times)',
    replace: 'Math.max(...times)',
    tests: cold('reminders, timers and expiries of cold tasks fire on time, also under a new leader'),
  },
  {
    breaks: 'the key of a call expires while its actor is cold',
    file: 'src/domain/keys/key-lifetimes.ts',
    find: '  if (isCold(state, id)) return true;\n  const task',
    replace: '  if (isCold(state, id)) return false;\n  const task',
    tests: cold('keys that are %s outlast their window while their task is cold'),
  },
  {
    breaks: 'the key of a submit expires while its task is cold',
    file: 'src/domain/keys/key-recipients.ts',
    find: "if (isCold(state, id)) return 'open';",
    replace: "if (isCold(state, id)) return 'ended';",
    tests: cold('keys that are %s outlast their window while their task is cold'),
  },
];
