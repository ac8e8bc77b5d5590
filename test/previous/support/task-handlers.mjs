/** Handlers for agents of both releases in the rolling upgrade. */
import { setTimeout as sleep } from 'node:timers/promises';

/** Slow, so that tasks are always running and yet stay few: each of the many snapshots holds all of them. */
async function echo({ payload }) {
  await sleep(400);
  return payload;
}

export const tasks = { echo, pinned: echo };
export const vote = () => 'approve';
