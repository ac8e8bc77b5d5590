/** A process with agents that run the daemons of `daemons.ts`. It answers every message with the number of running handlers. */
import { joinFleet, type Handler } from 'conclave';
import { once } from 'node:events';

const [servers, slots, ...ids] = process.argv.slice(2);
let running = 0;
const watch: Handler = async (_, { signal }) => {
  running += 1;
  await once(signal, 'abort');
  running -= 1;
};
for (const id of ids)
  await joinFleet({ servers, id, slots: Number(slots), electable: false, tasks: { watch } });
process.on('message', () => process.send?.(running));
process.on('disconnect', () => process.exit(0));
process.send?.('joined');
