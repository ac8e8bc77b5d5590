/** Handlers for agents of every release in the rolling upgrade. */
import { setTimeout as sleep } from 'node:timers/promises';

async function echo({ payload }) {
  await sleep(20);
  return payload;
}

export const tasks = { echo, pinned: echo };
export const vote = () => 'approve';
