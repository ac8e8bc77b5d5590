/** A leader that reads every cold row. It replies with the numbers of the devices whose own serial it has not found in their state. */
import { available, run, type Coroutine } from '../src/coroutine.ts';
import { blocksOfKind } from '../src/domain/archive/blocks-by-kind.ts';
import { textIn } from '../src/domain/base/stored-value.ts';
import { taskOfRow } from '../src/domain/fleet/archived-runs.ts';
import { joinFleet, type JoinOptions } from '../src/index.ts';
import { numberOf, serialOf } from './idle/devices.ts';
import { nextLeader } from './own-leader.ts';

const options = JSON.parse(process.argv[2] ?? '') as JoinOptions;
const [leader] = await Promise.all([nextLeader(), joinFleet(options)]);

function* unconfirmed(count: number): Coroutine<number[]> {
  const numbers = new Set(Array.from({ length: count }, (_, number) => number));
  for (const { id } of blocksOfKind(leader.state, 'cold').toArray())
    for (const { row } of available(yield* leader.values.archive.reader.rowsOf(id)).rows) {
      if (row.kind !== 'cold') continue;
      const number = numberOf(row.named?.name ?? '');
      const saved = taskOfRow(row).durable?.saved.get('machine')?.value ?? null;
      if (textIn(saved)?.includes(`"serial":"${serialOf(number)}"`) === true) numbers.delete(number);
    }
  return [...numbers];
}

process.on('message', ({ count }: { count: number }) =>
  run(unconfirmed(count), (numbers) => process.send?.(numbers)),
);
process.on('disconnect', () => process.exit(0));
process.send?.('joined');
