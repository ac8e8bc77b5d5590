/** A handler that reports each page as it goes, and a reader that prints them. */
import { defineTask, joinFleet } from 'conclave';

const print = defineTask('print');
const handler = print.handle((_, { write, log }) => {
  log('warming up');
  for (const page of [1, 2]) write({ page });
});

const agent = await joinFleet({ servers: process.env['NATS_URL'], id: 'printer', tasks: [handler] });
const task = await agent.fleet.submit(print);
for await (const piece of task.output()) {
  if (piece.kind === 'log') console.log(piece.text);
  if (piece.kind === 'value') console.log(piece.value);
}
await agent.leave();
