import { joinFleet } from 'conclave';
import { defineMachine } from 'conclave/machines';
import { assign, setup } from 'xstate';

type Charger = { site: string; model: string; firmware: number };

const chart = setup({
  types: { context: {} as Charger, input: {} as Charger, events: {} as { type: 'update'; firmware: number } },
}).createMachine({
  type: 'parallel',
  context: ({ input }) => input,
  on: { update: { actions: assign({ firmware: ({ event }) => event.firmware }) } },
  states: {
    link: { initial: 'online', states: { online: {}, offline: {} } },
    work: { initial: 'idle', states: { idle: {}, faulted: {} } },
  },
});

const charger = defineMachine('charger', chart, {
  index: {
    site: ({ context }) => context.site,
    model: ({ context }) => context.model,
    firmware: ({ context }) => context.firmware,
  },
});

const agent = await joinFleet({ id: 'ada', servers: process.env['NATS_URL'], tasks: [charger.handle()] });
const { fleet } = agent;
for (const [name, firmware] of Object.entries({ c1: 1, c2: 2 })) {
  const orStart = { site: 'north', model: 'X', firmware };
  await fleet.named(charger, name).request({ type: 'update', firmware }, { orStart });
}

const due = {
  type: charger,
  where: { model: 'X', firmware: { lt: 2 } },
  state: ['work.idle', 'link.online'],
};
const { tasks, total } = await fleet.tasks(due);
console.log(total, tasks[0]?.index);

const { groups } = await fleet.countTasks({ type: charger, state: 'work.idle' }, { by: 'site' });
console.log(groups);

const idempotencyKey = `wave-${Date.now()}`;
const { count } = await fleet.sendMany(due, { type: 'update', firmware: 2 }, { idempotencyKey, limit: 500 });
console.log(`sent to ${count}`);

await agent.leave();
