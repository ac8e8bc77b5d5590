/** Reads the segments of tasks back, for their rows. */
import { answerTo, type Coroutine } from '../../../coroutine.ts';
import { ConclaveError } from '../../../domain/base/errors.ts';
import type { Task } from '../../../domain/base/state.ts';
import { valueBytes } from '../../../domain/base/value-bytes.ts';
import { logKinds, logRangeOf } from '../../../domain/values/logs.ts';
import { sumOf } from '../../../lib/sum.ts';
import type { ColdOutcome, ColdReader } from '../../values/cold-reader.ts';

/** `unfit`: one of its logs has a hole, which a tail cannot have. `unreadable`: a segment cannot be read now. */
export type WholeRun = Task | 'unfit' | 'unreadable';

/** The copies are good only for making rows: their byte totals are not brought up to date. They have no segments in any case. */
export function* readWhole(
  cold: ColdReader,
  tasks: readonly Task[],
  readsLogs: (index: number) => boolean = () => true,
): Coroutine<WholeRun[]> {
  if (tasks.every(({ segments }) => segments === undefined)) return [...tasks];
  const readOne = (task: Task, index: number): WholeRun => {
    try {
      return task.segments === undefined ? task : withoutSegments(cold, task, readsLogs(index));
    } catch (error) {
      if (!(error instanceof ConclaveError)) throw error;
      return 'unreadable';
    }
  };
  const outcome = yield* answerTo<ColdOutcome<WholeRun[]>>((done) =>
    cold.complete(() => tasks.map(readOne), done),
  );
  return 'value' in outcome ? outcome.value : tasks.map(() => 'unreadable');
}

function withoutSegments(cold: ColdReader, task: Task, readsLogs: boolean): Task | 'unfit' {
  const whole = cold.whole(task);
  const { segments: _, ...copy } = whole;
  if (whole.durable !== undefined) {
    const saved = new Map(whole.durable.saved);
    for (const each of saved.values()) saved.set(each.name, { ...each, value: cold.saved(whole, each) });
    copy.durable = { ...whole.durable, saved };
  }
  let hasHole = false;
  for (const kind of readsLogs ? logKinds : []) {
    if (task.logs?.[kind] === undefined) continue;
    const { first, end } = logRangeOf(task, kind);
    const items = cold.log(task, kind).map(({ text }) => text);
    hasHole ||= items.length !== end - first;
    copy.logs = { ...copy.logs, [kind]: { first, items, bytes: sumOf(items, valueBytes) } };
  }
  return hasHole ? 'unfit' : copy;
}
