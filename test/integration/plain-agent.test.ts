/** An agent that is written with a plain NATS client. */
import { pack } from 'msgpackr';
import { expect, test } from 'vitest';
import { silentLog as log } from '../../src/runtime/messaging/log.ts';
import { withFleets } from '../support/fleets.ts';
import { withServer } from '../support/nats-server.ts';
import { PATIENCE_MS } from '../support/until.ts';

const { join, stranger, freshName } = withFleets(withServer());
const patient = { timeout: PATIENCE_MS };

test("supports an agent with unnumbered heartbeats that replies in MessagePack with the request's headers", async () => {
  const name = freshName();
  const { fleet } = await join({ id: 'ada', fleet: name, log, settings: { deadAfterIntervals: 600 } });
  const nc = await stranger();
  const subject = (operation: string): string => `conclave.${name}.agent.${operation}.py`;
  const incarnation = 'first';
  nc.subscribe(`_conclave.${name}.inbox.py`, {
    callback: (_, message) => {
      const reply = pack({ incarnation, isLeading: false, term: 1, sequence: 0 });
      // As `respond` of nats-py does.
      message.respond(reply, message.headers === undefined ? {} : { headers: message.headers });
    },
  });
  const profile = {
    capabilities: [],
    priority: 0,
    slots: 1,
    electable: false,
    labels: {},
    handles: ['count'],
  };
  await nc.request(subject('join'), pack({ kind: 'join', incarnation, profile }), patient);
  for (const health of [0.5, 0.25]) {
    nc.publish(
      subject('heartbeat'),
      pack({ incarnation, health, intervalMs: 60_000, running: [], reportsPending: 1 }),
    );
    await expect.poll(async () => (await fleet.agent('py')).health).toBe(health);
  }

  const answered = nc.subscribe(`_INBOX_agent.${name}.ada.>`);
  await nc.flush();
  const task = await fleet.submit({ type: 'count' });
  for await (const { data } of answered) if (Buffer.from(data).includes('isLeading')) break;
  const result = new Map<unknown, unknown>([
    [404, 2],
    ['at', new Date(0)],
  ]);
  const reports = [{ kind: 'completed', id: task.id, attempt: 1, result }];
  await nc.request(subject('report'), pack({ incarnation, reports }), patient);
  expect(await task.result()).toEqual({ 404: 2, at: '1970-01-01T00:00:00.000Z' });
  const stats = await nc.request(`$SRV.STATS.conclave-api-${name}`, '', patient);
  expect(stats.json<{ endpoints: unknown[] }>().endpoints[0]).toMatchObject({ data: { messagesRefused: 0 } });
});
