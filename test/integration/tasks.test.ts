/** Tasks of a fleet on a real nats-server: why they wait, and the limits of payloads, results, batches and keys. */
import { expect, test } from 'vitest';
import { defaultSettings, type Fleet, type JoinOptions } from '../../src/index.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { withFleets } from '../support/fleets.ts';
import { withServer } from '../support/nats-server.ts';
import { PATIENCE_MS } from '../support/until.ts';

const server = withServer();
const fleets = withFleets(server);

/** A fleet of one agent, and a client. */
async function fleetOf(options: Partial<JoinOptions>): Promise<Fleet> {
  const fleet = fleets.freshName();
  await fleets.join({ fleet, id: 'ada', log: silentLog, ...options });
  return fleets.client(fleet);
}

const { payloadBytesMax } = defaultSettings;

test('an oversized payload is refused with the limit, before sending if no fleet could take it', async () => {
  const caller = await fleetOf({
    settings: { payloadBytesMax },
    tasks: { echo: (task) => String(task.payload).length },
  });
  const limit = (await caller.submit({ type: 'echo', payload: 'x'.repeat(payloadBytesMax - 10) })).result();
  expect(await limit).toBe(payloadBytesMax - 10);
  await expect(
    caller.submit({ type: 'echo', payload: 'x'.repeat(payloadBytesMax + 1) }),
  ).rejects.toMatchObject({
    code: 'TOO_LARGE',
    message: expect.stringContaining(`the limit is ${payloadBytesMax}`) as string,
  });
  const silent = await fleets.client('nobody_is_here', { timeoutMs: 60_000 });
  // No leader could answer here, so the refusal must come before sending.
  await expect(silent.submit({ type: 'echo', payload: 'x'.repeat(33_554_431) })).rejects.toMatchObject({
    code: 'TOO_LARGE',
    message: expect.stringMatching(/has 33554433 bytes; the limit is 33554432/) as string,
  });
  expect((await caller.tasks()).total).toBe(1);
});

test('a result that is too large fails its task with its size and the limit, and is not tried again', async () => {
  const caller = await fleetOf({
    settings: { payloadBytesMax },
    tasks: { grow: () => 'x'.repeat(payloadBytesMax + 1) },
  });
  const task = await caller.submit({ type: 'grow' });
  expect(await task.outcome()).toMatchObject({
    status: 'failed',
    attempt: 1,
    error: {
      message: expect.stringMatching(
        /^the result has 2621\d\d bytes; the limit is 262144; .*large-values/,
      ) as string,
    },
  });
});

test('a batch that does not fit into one entry is stored whole, or refused as a whole', async () => {
  const caller = await fleetOf({ tasks: { echo: ({ payload }) => String(payload).length } });
  const batchOf = (length: number, bytes: number) =>
    Array.from({ length }, () => ({ type: 'echo', payload: 'x'.repeat(bytes) }));
  await expect(caller.submitMany(batchOf(500, defaultSettings.entryBytesMax / 450))).rejects.toMatchObject({
    code: 'TOO_LARGE',
  });
  expect((await caller.tasks()).total).toBe(0);
  const tasks = await caller.submitMany(batchOf(3, 160_000));
  expect(await Promise.all(tasks.map((task) => task.result()))).toEqual([160_000, 160_000, 160_000]);
});

test('a full key store refuses new keys, evicts none, and still resolves existing keys', async () => {
  const caller = await fleetOf({ tasks: { echo: () => 1 }, settings: { requestKeysMax: 4 } });
  // Bypass the client, which would retry a temporary refusal.
  const connection = await fleets.stranger();
  const submit = async (
    idempotencyKey: string,
  ): Promise<{ readonly id?: string; readonly code?: string }> => {
    const body = JSON.stringify({ type: 'echo', idempotencyKey });
    const reply = await connection.request(`conclave.${caller.name}.api.submit`, body, {
      timeout: PATIENCE_MS,
    });
    return reply.json();
  };
  const ids: unknown[] = [];
  for (const key of ['k0', 'k1', 'k2', 'k3']) ids.push((await submit(key)).id);
  for (const key of ['k4', 'k5']) expect(await submit(key)).toMatchObject({ code: 'LIMIT_REACHED' });
  for (const [i, id] of ids.entries()) expect(await submit(`k${i}`)).toEqual({ id });
  expect((await caller.tasks()).total).toBe(4);
});

test('a task explains what each agent lacks, and completes once an agent has it', async () => {
  const fleet = fleets.freshName();
  const ada = await fleets.join({ fleet, id: 'ada', log: silentLog, tasks: { scan: () => 'done' } });
  const caller = await fleets.client(fleet);
  const task = await caller.submit({ type: 'scan', requiredCapabilities: ['malware_analysis'] });
  const why = await caller.explain(task.id);
  expect(why).toMatchObject({ status: 'pending', text: 'waits: no agent has `malware_analysis`' });
  expect(why.agents).toMatchObject([{ id: 'ada', obstacles: [{ kind: 'capability' }] }]);
  await caller.drain('ada');
  expect((await caller.explain(task.id)).agents[0]?.obstacles).toMatchObject([
    { kind: 'capability' },
    { kind: 'draining', remedy: expect.stringMatching(/^conclave resume --fleet \w+ ada$/) },
  ]);
  await caller.resume('ada');
  ada.update({ capabilities: ['malware_analysis'] });
  expect(await task.result()).toBe('done');
  expect((await caller.explain(task.id)).text).toBe('was completed by ada in attempt 1');
  await expect(caller.explain('nothing')).rejects.toMatchObject({ code: 'NOT_FOUND' });
});
