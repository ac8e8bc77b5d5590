/** A client that sets, changes, pauses and runs schedules while the fleet is under faults, and removes them afterwards. */
import type { ScheduleSpec } from '../../../src/index.ts';
import type { Fleet } from '../../../src/sdk/fleet.ts';
import type { Workload, WorkloadOptions } from './workload.ts';

const task = { type: 'work', payload: {}, maxRetries: 1 };
const specs: readonly ScheduleSpec[] = [
  { everyMs: 2_000, task },
  { everyMs: 3_000, overlap: true, lateMs: 1_500, task },
  { everyMs: 5_000, task: { ...task, approval: { timeoutMs: 4_000 } } },
  { cron: '* * * * *', task },
  { cron: '* * * * *', timezone: 'Asia/Kolkata', overlap: true, task },
];
const names = ['a', 'b', 'c'];
const PAUSE_MS = { min: 500, max: 5_000 };
/** Steps of the broker's clock: some make a cron tick due, and some go back by more than a day. */
const SKEWS_MS = [0, 45_000, -45_000, 3_600_000, -200_000_000];
/** `NOT_FOUND`: the schedule is not set, or not paused. */
const expected = new Set(['NO_LEADER', 'TIMEOUT', 'NO_NATS', 'LIMIT_REACHED', 'NOT_FOUND']);

export function keepScheduling(
  client: Fleet,
  { fleet, checker, untilMs, ...options }: WorkloadOptions,
): Workload {
  const { world } = fleet;
  const random = options.random.fork('schedules');
  const pick = <T>(list: readonly T[]): T => list[random.below(list.length)] as T;
  const sleep = (): Promise<void> => new Promise((resolve) => world.after(random.within(PAUSE_MS), resolve));
  const succeeds = (call: Promise<unknown>): Promise<boolean> => {
    world.track(call);
    return call.then(
      () => true,
      (error: unknown) => {
        if (!expected.has((error as { code?: string }).code ?? ''))
          checker.note(`a schedule call failed: ${String(error)}`);
        return false;
      },
    );
  };
  const act = (name: string, dice: number): Promise<unknown> => {
    if (dice < 0.35) return client.schedule(name, pick(specs));
    if (dice < 0.4) return client.schedule(name, null);
    if (dice < 0.5) return client.pause(`schedule:${name}`);
    if (dice < 0.7) return client.resume(`schedule:${name}`);
    if (dice < 0.8) return client.runSchedule(name, { force: true });
    world.ledger(fleet.name).skewClock(pick(SKEWS_MS));
    return client.schedules();
  };
  const workload = { pending: 1 };
  const run = async (): Promise<void> => {
    for (const name of names) await succeeds(client.schedule(name, pick(specs)));
    while (world.now < untilMs) {
      await succeeds(act(pick(names), random.next()));
      await sleep();
    }
    for (const name of names) while (!(await succeeds(client.schedule(name, null)))) await sleep();
    workload.pending = 0;
  };
  run().catch((error: unknown) => checker.note(String(error)));
  return workload;
}
