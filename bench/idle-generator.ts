/**
 * A leader that copies devices until there are as many as it is asked for. Blocks and index records are the leader's own work. Events for
 * each device would take hours, so it changes the state directly, and replies once a snapshot has all of that. Nothing may replay its ledger.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { attempt, run, type Coroutine } from '../src/coroutine.ts';
import { describeBlock, setBlock } from '../src/domain/archive/blocks.ts';
import type { ColdRow } from '../src/domain/archive/rows.ts';
import { setColdChain } from '../src/domain/base/cold-tasks.ts';
import { addToCensus } from '../src/domain/census/census.ts';
import { violations } from '../src/domain/checks/invariants.ts';
import { taskOfRow } from '../src/domain/fleet/archived-runs.ts';
import { joinFleet, type JoinOptions } from '../src/index.ts';
import { present } from '../src/lib/assert.ts';
import { sumOf } from '../src/lib/sum.ts';
import type { WrittenBlock } from '../src/runtime/leader/values/archive-store.ts';
import { Copier } from './idle/copier.ts';
import { VARIANTS } from './idle/devices.ts';
import { nextLeader, nextSnapshotter } from './own-leader.ts';

const BATCH = 1_024;
const PAUSE_MS = 250;
/** Fewer blocks get no index record. */
const INDEX_BLOCKS = 64;

const options = JSON.parse(process.argv[2] ?? '') as JoinOptions;
const saved = { sequence: 0 };
const log = {
  debug: () => undefined,
  info: (fields: { sequence?: number }, message: string) => {
    if (message === 'snapshot saved') saved.sequence = fields.sequence ?? 0;
  },
  warn: console.error,
  error: console.error,
};
const [leader, snapshotter] = await Promise.all([
  nextLeader(),
  nextSnapshotter(),
  joinFleet({ ...options, log }),
]);
const { state, values } = leader;

async function until(isDone: () => boolean): Promise<void> {
  while (!isDone()) {
    if (leader.phase === 'over') throw new Error('the generator has lost the lead');
    await delay(PAUSE_MS);
  }
}

async function complete(steps: Coroutine<void>): Promise<void> {
  const failure = await new Promise<{ reason: string } | void>((resolve) => run(attempt(steps), resolve));
  if (failure !== undefined) throw new Error(failure.reason);
}

/** Leaves in the state what the lives of these devices would. */
function addBlock({ items, record, summary }: WrittenBlock<{ row: ColdRow }>): void {
  const rows = items.map(({ row }) => row);
  const block = describeBlock(state.blocksCreated, record, rows);
  const { counts } = state;
  setBlock(state, block);
  state.blocksCreated += 1;
  // The devices of a block are alike to the census.
  const task = taskOfRow(present(rows[0], 'a row'));
  for (const _ of rows) {
    addToCensus(state, task);
    setColdChain(state, state.tasksCreated, true);
    state.tasksCreated += 1;
  }
  counts.tasks.suspended += rows.length;
  counts.tasksByType.set(block.type, (counts.tasksByType.get(block.type) ?? 0) + rows.length);
  values.archive.indexer.observe({ type: 'archive.written', block, summary, ids: [], keys: [] });
}

async function generate(count: number): Promise<void> {
  await until(() => state.counts.tasks.suspended === VARIANTS);
  const copier = new Copier(state);
  while (state.tasksCreated < count) {
    const [first, at] = [state.tasksCreated, Math.floor(leader.options.ledgerNow())];
    const rows = Array.from({ length: Math.min(BATCH, count - first) }, (_, i) => ({
      row: copier.rowOf(first + i, at),
    }));
    await complete(values.archive.write([rows], (_, blocks) => blocks.forEach(addBlock)));
  }
  const indexed = (): number => sumOf(state.indexRecords.values(), ({ liveBlocks }) => liveBlocks);
  await until(() => state.blocks.size - indexed() < INDEX_BLOCKS);
  const broken = violations(state);
  if (broken.length > 0) throw new Error(broken.join('; '));
  await new Promise<void>((resolve) => leader.committer.afterFreshCommit(resolve));
  const { sequence } = state;
  await until(() => {
    if (saved.sequence < sequence) snapshotter.urge();
    return saved.sequence >= sequence;
  });
}

process.on(
  'message',
  ({ count }: { count: number }) => void generate(count).then(() => process.send?.('done')),
);
process.on('disconnect', () => process.exit(0));
process.send?.('joined');
