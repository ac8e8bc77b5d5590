/** An application that uses nats.js itself shares the module, and its one transport factory, with us. */
import { connect, Events, type NatsConnection } from 'nats';
import { NatsConnectionImpl } from 'nats/lib/nats-base-client/nats.js';
import { expect, test } from 'vitest';
import { connectPromptly } from '../../src/nats/connection/transport.ts';
import { withServer } from '../support/nats-server.ts';

const server = withServer();

test("our connections and the application's each keep their own transport when they reconnect", async () => {
  const options = { servers: server().url, reconnectTimeWait: 1 };
  const all = await Promise.all([connectPromptly(options), connect(options), connectPromptly(options)]);
  const transports = ['PromptTransport', 'NodeTransport', 'PromptTransport'];
  expect(all.map(transportOf)).toEqual(transports);
  await Promise.all(all.map(reconnect));
  expect(all.map(transportOf)).toEqual(transports);
  await Promise.all(all.map((nc) => nc.close()));
});

function transportOf(nc: NatsConnection): string {
  return nc instanceof NatsConnectionImpl ? nc.protocol.transport.constructor.name : 'none';
}

async function reconnect(nc: NatsConnection): Promise<void> {
  const statuses = nc.status();
  await nc.reconnect();
  for await (const { type } of statuses) if (type === Events.Reconnect) return;
}
