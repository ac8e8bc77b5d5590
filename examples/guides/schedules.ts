/** A report that is made every night at 02:30 in Berlin. */
import { defineTask, joinFleet } from 'conclave';

const report = defineTask('report');
const handler = report.handle(({ tick }) => `made by the schedule ${tick?.schedule}`);
const agent = await joinFleet({ servers: process.env['NATS_URL'], id: 'reporter', tasks: [handler] });
const { fleet } = agent;

await fleet.schedule('nightly', { cron: '30 2 * * *', timezone: 'Europe/Berlin', task: report.task(null) });

// Try it now, and then remove it. A real service would just keep running.
const task = await fleet.runSchedule('nightly');
console.log(await task.result());
await fleet.schedule('nightly', null);
await agent.leave();
