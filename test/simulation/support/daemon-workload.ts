/**
 * Daemons under faults. Checks that none ends before its time, and that a second owner starts only after the ledger has given up on the first.
 * Each returns once the faults are over, so one that never runs again keeps the fleet from converging.
 */
import { attemptKey, presentMember } from '../../../src/domain/base/state.ts';
import type { AttemptHandler } from '../../../src/runtime/agent/attempts/handler-context.ts';
import type { Fleet } from '../../../src/sdk/fleet.ts';
import { throwIfBroken } from '../../../src/simulation/broken-agents.ts';
import type { Workload, WorkloadOptions } from './workload.ts';

const expected = new Set(['NO_LEADER', 'TIMEOUT', 'NO_NATS', 'LIMIT_REACHED']);

export class DaemonWorkload {
  readonly #options: WorkloadOptions;
  /** The handlers that have not returned, as `task/attempt`. */
  readonly #running = new Set<string>();

  constructor(options: WorkloadOptions) {
    this.#options = options;
  }

  handlerOn(hostId: string): AttemptHandler {
    const { fleet, checker, untilMs, broken = new Set() } = this.#options;
    const random = this.#options.random.fork(`daemons/${hostId}`);
    return (task, { signal }) => {
      const { clock } = fleet.world.host(hostId).ports(fleet.name);
      const key = attemptKey(task.id, task.attempt);
      checker.handlerStarted(hostId, task);
      this.#checkPredecessor(task);
      throwIfBroken(broken, hostId);
      this.#running.add(key);
      return new Promise((resolve, reject) => {
        const stopMs = random.next() < 0.1 ? 15_000 : random.below(500);
        signal.addEventListener('abort', () => clock.setTimeout(() => resolve('aborted'), stopMs));
        if (random.next() < 0.2) clock.setTimeout(() => reject(new Error('offline')), random.below(5_000));
        clock.setTimeout(() => resolve('done'), Math.max(0, untilMs - fleet.world.now));
      }).finally(() => this.#running.delete(key));
    };
  }

  start(client: Fleet, count: number): Workload {
    const { fleet, checker } = this.#options;
    const workload = { pending: count };
    const follow = async (): Promise<void> => {
      try {
        const task = await client.submit({
          type: 'daemon',
          daemon: true,
          maxRetries: 0,
          backoff: { firstMs: 100 },
        });
        if ((await task.result()) !== 'done') checker.note(`daemon ${task.id} was ended by an abort`);
      } catch (error) {
        if (!expected.has(error.code)) checker.note(`a daemon has ended with ${String(error)}`);
      }
      workload.pending -= 1;
    };
    for (let i = 0; i < count; i += 1) fleet.world.track(follow());
    return workload;
  }

  #checkPredecessor({ id, attempt }): void {
    const { checker } = this.#options;
    const key = attemptKey(id, attempt - 1);
    const before = checker.state.tasks.get(id)?.attempts.find((each) => each.attempt === attempt - 1);
    if (before === undefined || !this.#running.has(key)) return;
    const member = presentMember(checker.state, { id: before.agent, incarnation: before.incarnation });
    const wasGone = member === undefined || member.joinedAt >= before.endedAt;
    const wasSilent = before.end !== 'failed' && before.error !== null;
    if (!wasGone && !wasSilent && !member.lingering.has(key))
      checker.note(`daemon ${id} has two owners in attempt ${attempt}`);
  }
}
