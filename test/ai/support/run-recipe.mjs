/** Runs the handler of a recipe until it waits for its approval, and lets another agent finish it. Prints what happened. */
import { pathToFileURL } from 'node:url';
import { connectFleet, joinFleet } from '../../../src/index.ts';
import { silentLog } from '../../../src/runtime/messaging/log.ts';

const [servers, name, file] = process.argv.slice(2);
const { support, effects } = await import(pathToFileURL(file).href);
const address = { servers, fleet: name, log: silentLog };
const settings = { leaderSilenceMs: 120_000, deadAfterIntervals: 100 };
await joinFleet({ ...address, id: 'leader', settings });
const fleet = await connectFleet({ ...address, timeoutMs: 120_000 });
const task = await fleet.submit({ type: 'support', payload: 'Refund orders 1 and 2.', maxRetries: 0 });
const join = (id) => joinFleet({ ...address, id, electable: false, tasks: { support } });
const waits = async () =>
  (await fleet.workflow(task.id)).saved.filter(({ kind }) => kind === 'receive').length;

for (const [index, approved] of [true, false].entries()) {
  const agent = await join(`agent-${index}`);
  while ((await waits()) <= index) {
    if ((await task.status()) === 'failed') await task.result();
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
  await agent.leave();
  await task.send({ type: 'approval', approved });
}
await join('last');
process.stdout.write(JSON.stringify({ result: await task.result(), effects }), () => process.exit(0));
