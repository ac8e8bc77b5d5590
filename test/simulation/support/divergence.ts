/** Waits for a simulated task to diverge. */
import { expect } from 'vitest';

const isWaiting = ({ status, diverged }) => status === 'suspended' && diverged !== undefined;

/** Lets time pass until the task has diverged, and returns the agent's reason. Fails if the task ends instead, or after a day. */
export async function reasonOfDivergence({ fleet, pass }, { id }) {
  let task = await fleet.task(id);
  for (let ms = 100; !isWaiting(task) && task.endedAt === null && ms < 86_400_000; ms *= 2) {
    await pass(ms);
    task = await fleet.task(id);
  }
  expect(task).toMatchObject({ status: 'suspended', diverged: {} });
  return task.diverged.message;
}
