/** An account's limits on subscriptions, connections, consumers and message size: the fleet works, or says which to raise. */
import { expect, test } from 'vitest';
import { joinFleet, type Agent, type JoinOptions, type Log } from '../../src/index.ts';
import { SUBSCRIPTIONS_NEEDED } from '../../src/nats/connection/connection-limits.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { cleanUp, cleanUpAfterAll } from '../support/clean-up.ts';
import { limitedAccount, serverWith, type Access } from '../support/limited-account.ts';
import { makeOperator } from '../support/operator.ts';
import { startTcpProxy } from '../support/tcp-proxy.ts';
import { until } from '../support/until.ts';

cleanUpAfterAll();

async function join(access: Access, options: Partial<JoinOptions> = {}): Promise<Agent> {
  const tasks: JoinOptions['tasks'] = {
    echo: ({ payload }, { write }) => {
      // An agent that has output needs one more subscription.
      write(payload);
      return payload;
    },
  };
  const agent = await joinFleet({
    createLedger: true,
    ...access,
    id: 'ada',
    tasks,
    handleSignals: false,
    log: silentLog,
    ...options,
  });
  cleanUp(() => agent.leave().catch(() => undefined));
  return agent;
}

async function works(agent: Agent): Promise<void> {
  expect(await (await agent.fleet.submit({ type: 'echo', payload: 7 })).result()).toBe(7);
}

const lacksSubscriptions = {
  code: 'FORBIDDEN',
  message: expect.stringContaining(
    `max_subscriptions of the account, user or server to ${SUBSCRIPTIONS_NEEDED}`,
  ) as string,
};

test.concurrent('the documented number of subscriptions is enough to lead, and to take over', async () => {
  const access = await limitedAccount({ subs: SUBSCRIPTIONS_NEEDED });
  const ada = await join(access);
  const bob = await join(access, { id: 'bob' });
  await works(ada);
  await ada.leave();
  await works(bob);
  expect(bob.isLeader).toBe(true);
});

test.concurrent.each([3, 20])('with %i subscriptions, the first agent is refused', async (subs) => {
  await expect(join(await limitedAccount({ subs }))).rejects.toMatchObject(lacksSubscriptions);
});

test.concurrent('a standby that lacks the subscriptions to lead resigns and ends, and another takes over', async () => {
  const operator = makeOperator();
  const { url } = await serverWith(`${operator.config}\njetstream { store_dir: "$FOLDER/js" }`);
  const access = { servers: [url], creds: operator.user('any').creds };
  const ada = await join(access, { priority: 9 });
  const bob = await join(access, { id: 'bob', creds: operator.user('few', undefined, { subs: 25 }).creds });
  await ada.leave();
  await expect(bob.ended).rejects.toMatchObject(lacksSubscriptions);
  await works(await join(access, { id: 'cas' }));
});

test.concurrent('without a connection for the ledger, the first agent is refused', async () => {
  await expect(join(await limitedAccount({ conn: 1 }))).rejects.toThrow(/raise max_connections.*up to 3/);
});

test.concurrent('without a connection for snapshots, the fleet is degraded and names the limit', async () => {
  const ada = await join(await limitedAccount({ conn: 2 }), {
    settings: { snapshotEntries: 2, snapshotLookMs: 100 },
  });
  await works(ada);
  await until(async () =>
    (await ada.fleet.status()).reasons.some((each) => each.includes('max_connections')),
  );
});

test.concurrent('a standby without a consumer says which limit to raise, and the fleet still fails over', async () => {
  const access = await limitedAccount({ consumer: 1, max_ack_pending: 1 });
  const warnings: string[] = [];
  const log: Log = { ...silentLog, warn: (_, message) => warnings.push(message) };
  const ada = await join(access);
  const bob = await join(access, { id: 'bob', log });
  await join(access, { id: 'cas', log });
  await until(() => warnings.some((each) => each.includes("raise the account's max_consumers")));
  await ada.leave();
  await works(bob);
});

test.concurrent("an account's max_payload is noticed even if the server announces it late, and the advice works", async () => {
  const access = await limitedAccount({ payload: 65_536 });
  const port = Number(new URL(access.servers[0] ?? '').port);
  const proxy = await startTcpProxy({ port }, { edit: holdBackSecondInfo() });
  cleanUp(() => proxy.stop());
  await expect(join({ ...access, servers: [proxy.url] })).rejects.toThrow(
    'lower it and settings.payloadBytesMax',
  );
  await works(await join(access, { settings: { entryBytesMax: 32_768, payloadBytesMax: 32_768 } }));
  // The fleet has stored them.
  await works(await join(access, { id: 'bob' }));
});

/** A server sends the account's limit in a second INFO, after the PONG that completes the handshake. */
function holdBackSecondInfo(): (frame: Buffer) => Buffer {
  let held: Buffer | null = null;
  return (frame) => {
    if (frame.includes('"max_payload":65536')) {
      held = frame;
      return Buffer.alloc(0);
    }
    if (held === null || !frame.toString('latin1').startsWith('PONG')) return frame;
    const both = Buffer.concat([held, frame]);
    held = null;
    return both;
  };
}
