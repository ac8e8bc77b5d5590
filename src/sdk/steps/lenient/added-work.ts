/**
 * The open operations that have no place in the recorded run, although that run got further. Usually a deployment has added them. But a
 * step that a crash has cut off has no record either, and a replay of unchanged code must not treat it differently from the first run.
 */
import { isWait } from '../../../domain/workflows/step-kinds.ts';
import type { History, RecordedWork } from '../journal/history.ts';
import type { Operation } from '../journal/operation.ts';

export interface Addition {
  readonly operation: Operation;
  /** The replay's position when it began, or the added work that has led to it. */
  readonly position: number;
  /** Ledger time until which it may hold back other branches. */
  readonly until: number;
  /** The records prove that the earlier run did not begin it. */
  readonly isCertain: boolean;
  /** It continues an item of a pool, and so is no change to the code. */
  readonly isPoolWork: boolean;
}

/** Added work may be a loop in the background that never leads anywhere. It holds back the other branches for at most this long. */
const HOLD_MS_MAX = 600_000;

export class AddedWork {
  /** Set while the latest delivered end is of added work. */
  latest: Addition | undefined;
  readonly #history: History;
  readonly #open = new Map<Operation, Addition>();

  constructor(history: History) {
    this.#history = history;
  }

  get all(): Addition[] {
    return [...this.#open.values()];
  }

  /** An added wait that is still open may stand before the winner of a race, or in its place. */
  get hasWait(): boolean {
    return this.all.some(isOpenWait);
  }

  /** Like `hasWait`, for a wait that began early enough to stand before this missing work, or in its place. */
  hasWaitBefore(missing: RecordedWork): boolean {
    return this.before([missing]).some(isOpenWait);
  }

  /** Whether the outcome with this order has led to an added wait that is still open. */
  hasWaitAfter(order: number): boolean {
    return this.all.some(({ operation, position }) => position === order && isWait(operation.kind));
  }

  has(operation: Operation): boolean {
    return this.#open.has(operation);
  }

  /** The additions that may lead to this missing work, because they began no later than it. */
  before(missing: readonly RecordedWork[]): Addition[] {
    const latest = missing.reduce((highest, { after }) => Math.max(highest, after), -Infinity);
    return this.all.filter(({ position }) => position <= latest);
  }

  add(operation: Operation, replayPosition: number, isPoolWork = false): void {
    const { startedAt, isAdded, after } = operation;
    const chain = this.latest !== undefined && this.latest.until > startedAt ? this.latest : undefined;
    const position = this.latest?.position ?? replayPosition;
    const isCertain = isAdded && this.#history.hasRunPast(position, after);
    this.#open.set(operation, {
      operation,
      position,
      until: chain?.until ?? startedAt + HOLD_MS_MAX,
      isCertain,
      isPoolWork,
    });
  }

  delivered(operation: Operation): void {
    this.latest = operation.isAdded ? this.#open.get(operation) : undefined;
  }

  remove(operation: Operation): void {
    this.#open.delete(operation);
  }
}

function isOpenWait({ operation, isPoolWork }: Addition): boolean {
  return operation.state === 'waiting' && !isPoolWork;
}

/** Ledger time until which these hold back the replay. A message may never come, so a wait for one does not. */
export function holdUntil(additions: readonly Addition[]): number {
  let latest = 0;
  for (const { operation, until } of additions) {
    const { state, kind, wait } = operation;
    if (state === 'running' || (wait !== null && kind !== 'receive' && (wait.until ?? 0) <= until))
      latest = Math.max(latest, until);
  }
  return latest;
}
