/**
 * Failure hooks under faults. Tasks throw or expire, and some are retried at once. Checks that each failure gets one hook, with the
 * payload of its task. The history checker finds a retried task that runs before its hook has ended.
 */
import { defineTask, DoNotRetry } from '../../../src/index.ts';
import type { Fleet } from '../../../src/sdk/fleet.ts';
import { decodeEntry } from '../../../src/wire/encoding/entry.ts';
import type { Workload, WorkloadOptions } from './workload.ts';
import type { Handler } from '../../../src/sdk/tasks/handler.ts';

const doomed = defineTask('doomed');
/** Long enough to move to the value stream. */
const PAYLOAD = 'x'.repeat(600);
/** `NOT_FOUND`: the task was dropped before its retry. */
const expected = new Set(['NO_LEADER', 'TIMEOUT', 'NO_NATS', 'LIMIT_REACHED', 'NOT_FOUND']);

export function hookHandlers({ checker }: WorkloadOptions): Record<string, Handler> {
  const { handler } = doomed.handle(() => Promise.reject(new DoNotRetry('on purpose')), {
    onFailure: async ({ id, payload }, { step, sleep }) => {
      if (payload !== PAYLOAD) checker.note(`the hook of ${id} lacks its payload`);
      await sleep('wait', 500);
      await step('mark', () => null);
    },
  });
  return { doomed: handler };
}

/** A failure counts as pending until its hook is submitted, so a missing hook keeps the fleet from converging. */
export function keepFailing(client: Fleet, options: WorkloadOptions): Workload {
  const { fleet, checker, untilMs, askMs } = options;
  const { world } = fleet;
  const random = options.random.fork('hooks');
  const workload = { pending: 0 };
  const owed = new Map<string, number>();
  const count = (id: string, change: number): void => {
    const left = (owed.get(id) ?? 0) + change;
    if (left < 0) checker.note(`task ${id} has more hooks than failures`);
    owed.set(id, left);
    workload.pending += change;
  };
  const stored = (data: Uint8Array): void => {
    for (const event of decodeEntry(data)?.events ?? []) {
      if (event.type === 'task.failed' && owed.has(event.id)) count(event.id, 1);
      if (event.type !== 'task.submitted') continue;
      if (event.task.type === doomed.type) owed.set(event.task.id, 0);
      if (event.task.failure !== undefined) count(event.task.failure.id, -1);
    }
  };
  world.ledger(fleet.name).stream.consume(1, { hear: ({ data }) => stored(data), gone: () => undefined });

  const failOne = async (expires: boolean, isRetried: boolean): Promise<void> => {
    const task = await client.submit(doomed, PAYLOAD, expires ? { agent: 'nobody', expiresMs: 3_000 } : {});
    await task.outcome();
    if (isRetried) await client.retry(task.id, { despiteHook: true });
  };
  const next = (): void => {
    if (world.now >= untilMs) return;
    world.after(4 * random.within(askMs), next);
    if (!checker.state.failureHooks.has(doomed.type)) return;
    workload.pending += 1;
    const run = failOne(random.next() < 0.4, random.next() < 0.5);
    world.track(run);
    void run
      .catch((error: unknown) => {
        if (!expected.has((error as { code?: string }).code ?? ''))
          checker.note(`a call about a hook failed: ${String(error)}`);
      })
      .then(() => (workload.pending -= 1));
  };
  next();
  return workload;
}
