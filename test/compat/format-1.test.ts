/** Meetings with real processes of release 0.1.0. */
import { execa } from 'execa';
import { connect } from 'nats';
import { createInterface } from 'node:readline';
import { expect, onTestFinished, test } from 'vitest';
import { connectFleet, joinFleet, startHttpServer, verifyLedger } from '../../src/index.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { decodeShown } from '../../src/wire/encoding/codec.ts';
import { startConclave } from '../support/command.ts';
import { withServer } from '../support/nats-server.ts';
import { oldRelease } from '../support/old-release.ts';

const release = await oldRelease('0.1.0');
const server = withServer();
const address = (fleet: string) => ({ servers: server().url, fleet, log: silentLog });

/** Runs `body` in a program of release 0.1.0 that has joined as `agent`, and resolves to the JSON of its result. */
async function runOld<T>(fleet: string, body: string): Promise<T> {
  const program = `
    import { joinFleet } from ${JSON.stringify(release?.index)};
    const agent = await joinFleet({ servers: '${server().url}', fleet: '${fleet}', id: 'old', tasks: { echo: (task) => task.payload } });
    console.log(JSON.stringify(await (async () => { ${body} })()));`;
  const child = execa(process.execPath, ['--input-type=module', '-e', program], { reject: false });
  onTestFinished(async () => {
    child.kill('SIGKILL');
    await child;
  });
  for await (const line of createInterface({ input: child.stdout })) return JSON.parse(line) as T;
  throw new Error((await child).stderr);
}

test.skipIf(release === null)(
  'clients, HTTP servers and agents refuse a format 1 leader, and store nothing',
  async () => {
    await runOld('led', 'return true');
    const refusal = { code: 'CONFLICT', message: expect.stringContaining('release 0.1.0') as string };
    const client = await connectFleet(address('led'));
    onTestFinished(() => client.close());
    const http = await startHttpServer({ ...address('led'), port: 0 });
    onTestFinished(() => http.close());

    await expect(client.submit({ type: 'echo', payload: { n: 1 } })).rejects.toMatchObject(refusal);
    const many = Array.from({ length: 50 }, (_, payload) => ({ type: 'echo', payload }));
    await expect(client.submitMany(many)).rejects.toMatchObject(refusal);
    await expect(client.tasks()).rejects.toMatchObject(refusal);
    await expect(joinFleet({ ...address('led'), id: 'new', handleSignals: false })).rejects.toMatchObject(
      refusal,
    );
    const response = await fetch(`${http.url}/coordination/tasks`, {
      method: 'POST',
      headers: { 'Content-Type': 'application/json' },
      body: JSON.stringify({ tasks: [{ task_type: 'echo', payload: { n: 1 } }] }),
    });
    expect([response.status, await response.text()]).toEqual([409, refusal.message]);
    expect(await verifyLedger(address('led'))).toMatchObject({
      problems: [],
      tasks: { pending: 0, completed: 0 },
    });
  },
);

test.skipIf(release === null)(
  'format 1 values arrive as JSON, and a leftover old agent stops at the new format',
  async () => {
    const ids = await runOld<string[]>(
      'values',
      `const payloads = ['123', Buffer.from([1, 255]), { at: new Date(0), bad: new Date(NaN) }, [undefined], { gone: undefined }, 2 ** 53 - 1];
     const tasks = await agent.fleet.submitMany(payloads.map((payload) => ({ type: 'later', payload })));
     await agent.leave();
     return tasks.map(({ id }) => id);`,
    );
    const values = ['123', [1, 255], { at: '1970-01-01T00:00:00.000Z', bad: null }, [null], {}, 2 ** 53 - 1];
    const agent = await joinFleet({
      ...address('values'),
      id: 'new',
      tasks: { later: (task) => task.payload },
      handleSignals: false,
    });
    expect(await Promise.all(ids.map((id) => agent.fleet.handle(id).result()))).toEqual(values);
    await agent.leave();

    const nc = await connect({ servers: server().url });
    onTestFinished(() => nc.close());
    const { streams } = await nc.jetstreamManager();
    const shown = await Promise.all(
      [1, 2, 3, 4].map(async (seq) =>
        decodeShown((await streams.getMessage('CONCLAVE_values', { seq })).data),
      ),
    );
    expect(JSON.stringify(shown)).toContain('"payload":"123"');

    const { lastSequence } = await verifyLedger(address('values'));
    const leftover = startConclave(
      ['agent', '--id', 'leftover', '--run', 'echo=cat', '--servers', server().url, '--fleet', 'values'],
      { program: release?.command ?? '' },
    );
    expect((await leftover.ended).stderr).toContain('format.raised');
    expect(await verifyLedger(address('values'))).toMatchObject({ problems: [], lastSequence });
  },
);
