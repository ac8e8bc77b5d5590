/** The agent that runs the handlers of the benchmark of idle tasks. The previous release runs only the counter. */
import type { AgentOptions } from './agent-pool.ts';
import { counterOf, handlers } from './idle/devices.ts';
import { moduleOf } from './library.ts';

const { library, ...options } = JSON.parse(process.argv[2] ?? '') as AgentOptions;
const tasks = [counterOf(library).handle(), ...(library === undefined ? handlers : [])];
await moduleOf('conclave', library).joinFleet({ ...options, electable: false, slots: 400, tasks });
process.on('disconnect', () => process.exit(0));
process.send?.('joined');
