/** A leader that copies devices until there are as many as it is asked for. It replies once they are cold. */
import { setTimeout as delay } from 'node:timers/promises';
import { joinFleet, type JoinOptions } from '../src/index.ts';
import { Copier } from './idle/copier.ts';
import { VARIANTS } from './idle/devices.ts';
import { nextLeader } from './own-leader.ts';

const BATCH = 500;
const IN_MEMORY_MAX = 10_000;
const PAUSE_MS = 5;

const options = JSON.parse(process.argv[2] ?? '') as JoinOptions;
const [leader] = await Promise.all([nextLeader(), joinFleet(options)]);
const copier = new Copier(leader);

async function until(isDone: () => boolean): Promise<void> {
  do {
    if (leader.phase === 'over') throw new Error('the generator has lost the lead');
    await delay(PAUSE_MS);
  } while (!isDone());
}

async function generate(count: number): Promise<void> {
  const { state, committer } = leader;
  for (let number = VARIANTS; number < count;) {
    await until(
      () => copier.isReady && leader.fault === null && !committer.isFull && state.tasks.size < IN_MEMORY_MAX,
    );
    for (const end = Math.min(count, number + BATCH); number < end; number += 1) copier.copy(number);
  }
  await until(() => state.tasks.size < 2 * BATCH);
}

process.on(
  'message',
  ({ count }: { count: number }) => void generate(count).then(() => process.send?.('done')),
);
process.on('disconnect', () => process.exit(0));
process.send?.('joined');
