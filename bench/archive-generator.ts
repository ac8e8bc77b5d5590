/**
 * A leader that fills the archive faster than workflows could. Each generated row is a copy of a real run under a new id and name. To keep
 * the ledger valid, a task with that id is submitted and cancelled first. Blocks, index records and evictions are the leader's own work.
 * Each block is compressed by itself and has no run twice, so copies take about as many bytes as real runs.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { attempt, run, type Coroutine } from '../src/coroutine.ts';
import { describeBlock } from '../src/domain/archive/blocks.ts';
import type { RunRow } from '../src/domain/archive/rows.ts';
import type { TaskId } from '../src/domain/base/ids.ts';
import { rowOfRun, taskOfRow } from '../src/domain/fleet/archived-runs.ts';
import { createTask } from '../src/domain/tasks/create-task.ts';
import { joinFleet, type JoinOptions } from '../src/index.ts';
import { present } from '../src/lib/assert.ts';
import { internalTaskDefaults } from '../src/domain/tasks/task-spec.ts';
import { nextLeader } from './own-leader.ts';

/** It stops at this many kept runs, or once the archive evicts. The reply is the number that follows the last generated order. */
export interface RunsToGenerate {
  readonly firstNumber: number;
  readonly keptRuns: number;
}

const BATCH = 2_048;
const TEMPLATE_BLOCKS = 64;
const EVENT_BYTES = 300;
const PAUSE_MS = 250;
const FAILURES_MAX = 400;

const options = JSON.parse(process.argv[2] ?? '') as JoinOptions;
const [leader] = await Promise.all([nextLeader(), joinFleet(options)]);
const { state, committer } = leader;
const { archive } = leader.values;

/** Repeats steps that the value stream cannot serve yet. */
async function patiently<T>(steps: () => Coroutine<T | { readonly kind: 'unavailable' }>): Promise<T> {
  for (let failures = 0; ; failures += 1) {
    const outcome = await new Promise<unknown>((resolve) => run(attempt(steps()), resolve));
    if (!(outcome instanceof Object && 'reason' in outcome)) return outcome as T;
    if (failures === FAILURES_MAX) throw new Error(`the archive cannot be used: ${String(outcome.reason)}`);
    await delay(PAUSE_MS);
  }
}

async function newestRuns(): Promise<RunRow[]> {
  const rows: RunRow[] = [];
  for (const id of [...state.blocks.keys()].slice(-TEMPLATE_BLOCKS)) {
    const read = await patiently(() => archive.reader.rowsOf(id));
    if (read.kind === 'rows') rows.push(...read.rows.flatMap(({ row }) => (row.kind === 'run' ? row : [])));
  }
  return rows;
}

function endedTask(type: string): TaskId {
  committer.admit(EVENT_BYTES);
  const context = leader.context();
  const id = createTask(context, { ...internalTaskDefaults, type, payload: null, priority: 0 });
  context.emit({ type: 'task.cancelled', id });
  return id;
}

function copyOf(template: RunRow, name: string): RunRow {
  const task = taskOfRow(template);
  const spec = { ...task.spec, id: endedTask(template.type), options: { ...task.spec.options, name } };
  return { ...rowOfRun(state, { ...task, spec }), named: { ...present(template.named, 'a name'), name } };
}

/** A write takes only as many blocks as have space. */
async function store(rows: readonly RunRow[]): Promise<void> {
  const left = rows.map((row) => ({ row }));
  while (left.length > 0)
    await patiently(() =>
      archive.write([[...left]], (_, blocks) => {
        for (const { items, record, summary } of blocks) {
          const written = left.splice(0, items.length).map(({ row }) => row);
          committer.admit(EVENT_BYTES * written.length);
          const block = describeBlock(state.blocksCreated, record, written);
          leader
            .context()
            .emit({ type: 'archive.written', block, summary, ids: written.map(({ id }) => id), keys: [] });
        }
      }),
    );
}

async function generate({ firstNumber, keptRuns }: RunsToGenerate): Promise<number> {
  // A write of a term that has ended never returns.
  const watch = setInterval(() => {
    if (leader.phase === 'over') throw new Error('the generator has lost the lead');
  }, PAUSE_MS);
  const templates = await newestRuns();
  const [oldest = 0] = state.blocks.keys();
  const lacking = (): number => keptRuns - state.runs.size - state.archivedRuns;
  let number = firstNumber;
  while (lacking() > 0 && state.blocks.has(oldest)) {
    // A full ledger needs time for its snapshot and purge.
    while (leader.fault !== null) await delay(PAUSE_MS);
    const rows: RunRow[] = [];
    for (const end = number + Math.min(BATCH, lacking()); number < end; number += 1)
      rows.push(copyOf(present(templates[number % templates.length], 'an archived run'), `order-${number}`));
    await store(rows);
  }
  clearInterval(watch);
  return number;
}

process.on('message', (asked: RunsToGenerate) => void generate(asked).then((next) => process.send?.(next)));
process.on('disconnect', () => process.exit(0));
process.send?.('joined');
