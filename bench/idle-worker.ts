/** The agent that runs the handlers of the benchmark of idle tasks. */
import { joinFleet, type JoinOptions } from 'conclave';
import { handlers } from './idle/devices.ts';

const options = JSON.parse(process.argv[2] ?? '') as JoinOptions;
await joinFleet({ ...options, electable: false, slots: 400, tasks: handlers });
process.on('disconnect', () => process.exit(0));
process.send?.('joined');
