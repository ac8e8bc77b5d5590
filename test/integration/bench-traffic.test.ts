/** The benchmark's observer of a fleet's traffic, while snapshots are written and read beside it. */
import { execFileSync } from 'node:child_process';
import { AckPolicy, connect } from 'nats';
import { expect, test } from 'vitest';
import { trafficOf } from '../../bench/contestants/traffic.ts';
import { newServer } from '../support/backups.ts';
import { cleanUp } from '../support/clean-up.ts';
import { PATIENCE_MS } from '../support/until.ts';

/** Sends 100 MB while this process reads nothing, which is more than a server buffers for a subscriber. */
function flood(servers, subject) {
  const program = `
    const nc = await (await import('nats')).connect({ servers: '${servers}' });
    for (let i = 0; i < 200; i += 1) {
      nc.publish('${subject}', new Uint8Array(500_000));
      await nc.flush();
    }
    await nc.close();`;
  execFileSync(process.execPath, ['--input-type=module', '--eval', program]);
}

/** One task writes an entry of 100 bytes, which one follower reads. `disturb` runs only in the first try. */
async function observe(disturb) {
  const servers = await newServer();
  const nc = await connect({ servers });
  cleanUp(() => nc.close());
  const manager = await nc.jetstreamManager({ timeout: PATIENCE_MS });
  const follow = async (name, subject) => {
    await manager.streams.add({ name, subjects: [subject] });
    const inbox = `_INBOX_agent.shop.ada.${name}`;
    const deliveries = nc.subscribe(inbox)[Symbol.asyncIterator]();
    const consumer = { deliver_subject: inbox, ack_policy: AckPolicy.None };
    await manager.consumers.add(name, consumer);
    return async (bytes) => {
      nc.publish(subject, new Uint8Array(bytes));
      await deliveries.next();
    };
  };
  const append = await follow('ledger', '_conclave.shop.ledger');
  const snapshot = await follow('snapshots', '_conclave.shop.snapshot.one.1');
  let tries = 0;
  const { ledger, followers } = await trafficOf({ servers, fleet: 'shop' }, async () => {
    tries += 1;
    if (tries === 1) await disturb({ servers, snapshot });
    await append(100);
    return 1;
  });
  return { ledger, followers, tries };
}

test('the reader of a snapshot does not count as a follower of the ledger', async () => {
  expect(await observe(({ snapshot }) => snapshot(1_000))).toEqual({ ledger: 100, followers: 1, tries: 1 });
});

test('the upload of a large snapshot does not reach the observer', async () => {
  const seen = await observe(({ servers }) => flood(servers, '_conclave.shop.snapshot.two.1'));
  expect(seen).toEqual({ ledger: 100, followers: 1, tries: 1 });
});

test('an observer that the server has dropped measures again', async () => {
  const seen = await observe(({ servers }) => flood(servers, '_INBOX_agent.shop.ada.chunks'));
  expect(seen).toEqual({ ledger: 100, followers: 1, tries: 2 });
});
