/** A program as it was written for 0.1.0: it uses deprecated options twice, and has work to do after its agent has ended. */
import { setTimeout as delay } from 'node:timers/promises';
import { connectFleet, joinFleet, verifyLedger } from 'conclave';

const [servers, fleet, end] = process.argv.slice(2);
const options = { servers, fleet, id: 'ada', settings: { resendMs: 250 }, port: 0 };
const agent = await joinFleet(options);
const client = await connectFleet(options);
const task = { type: 'scan', approval: { voters: ['grace'] } };
await client.submitMany([task, task]);
await client.close();
await verifyLedger(options);
process.stdout.write('ready\n');
await (end === 'never' ? new Promise(() => undefined) : agent.ended);
await delay(100);
process.stdout.write('finished\n');
