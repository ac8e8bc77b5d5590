/**
 * Tests the recipes of docs/guides/tasks.md against the fault that they guard against: an agent freezes during a task, another
 * agent completes the task, and the first one resumes and carries on. Run it with `npx vitest run examples`.
 */
import { expect, test } from 'vitest';
import { DoNotRetry, type Fleet, type Handler, type RunningTask } from 'conclave';
import { simulateFleet } from 'conclave/testing';

/** Stands in for a database. Each method is one atomic statement. */
class Database {
  readonly rows = new Map<string, { readonly value: unknown; readonly token: number }>();

  /** `INSERT … ON CONFLICT (key) DO NOTHING` */
  insertOnce(key: string, value: unknown): void {
    if (!this.rows.has(key)) this.rows.set(key, { value, token: 0 });
  }

  /** `UPDATE … SET value = $value, token = $token WHERE key = $key AND token <= $token`. Returns whether it changed the row. */
  updateFenced(key: string, value: unknown, token: number): boolean {
    if (token < (this.rows.get(key)?.token ?? 0)) return false;
    this.rows.set(key, { value, token });
    return true;
  }
}

/**
 * Runs one task twice, with the first attempt's effect coming last. `isLeaderReplaced`: a new leader assigns the second
 * attempt.
 */
async function runWithFrozenAgent(
  effect: (task: RunningTask, fleet: Fleet) => unknown,
  { isLeaderReplaced = false } = {},
): Promise<Fleet> {
  const { joinFleet, connectFleet, hostOf, sleep, pass } = simulateFleet({ seed: 7 });
  await joinFleet({ id: 'leader' });
  const fleet = await connectFleet();
  const reached: number[] = [];
  let wake = (): void => undefined;
  const awake = new Promise<void>((resolve) => (wake = resolve));
  const work: Handler = async (task) => {
    await (task.attempt === 1 ? awake : sleep(10));
    reached.push(task.attempt);
    await effect(task, fleet);
  };
  await joinFleet({ id: 'frozen', electable: false, tasks: { work } });
  const task = await fleet.submit({ type: 'work', payload: 'order 7' });
  await pass(1_000);
  hostOf('frozen').pause();
  if (isLeaderReplaced) await fleet.elect();
  await joinFleet({ id: 'spare', electable: false, tasks: { work } });
  expect(await task.outcome()).toMatchObject({ status: 'completed', agent: 'spare', attempt: 2 });
  hostOf('frozen').resume();
  wake();
  await pass(1_000);
  expect(reached).toEqual([2, 1]);
  return fleet;
}

test('deduplicating on the id writes one row', async () => {
  const database = new Database();
  const charge = ({ id, payload }: RunningTask): void => {
    database.insertOnce(id, payload);
  };
  await runWithFrozenAgent(charge);
  expect([...database.rows.values()]).toMatchObject([{ value: 'order 7' }]);
});

test.each([false, true])(
  'attemptToken refuses the stale attempt; new leader: %s',
  async (isLeaderReplaced) => {
    const database = new Database();
    const publish = ({ attempt, attemptToken }: RunningTask): void => {
      const isWritten = database.updateFenced('report', `from attempt ${attempt}`, attemptToken);
      if (!isWritten) throw new DoNotRetry('a later assignment has written the report');
    };
    await runWithFrozenAgent(publish, { isLeaderReplaced });
    expect(database.rows.get('report')?.value).toBe('from attempt 2');
  },
);

test.each([
  { isLeaderReplaced: true, lastWriter: 2 },
  { isLeaderReplaced: false, lastWriter: 1 },
])(
  'fencingToken refuses only an attempt of an earlier leader: %o',
  async ({ isLeaderReplaced, lastWriter }) => {
    const database = new Database();
    await runWithFrozenAgent(
      ({ attempt, fencingToken }) => database.updateFenced('report', attempt, fencingToken),
      {
        isLeaderReplaced,
      },
    );
    expect(database.rows.get('report')?.value).toBe(lastWriter);
  },
);

test('a key made from the id submits one follow-up task', async () => {
  const fleet = await runWithFrozenAgent(async ({ id, payload }, fleet) => {
    await fleet.submit({ type: 'notify', payload, idempotencyKey: `${id} notify` });
  });
  expect(await fleet.tasks({ type: 'notify' })).toMatchObject({ total: 1 });
});
