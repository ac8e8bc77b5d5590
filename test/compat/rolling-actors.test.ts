/** Real processes of release 0.5.0 beside those of the working tree, with an actor that is in the middle of a call. */
import { expect, test } from 'vitest';
import { FORMAT_LATEST, formatFor } from '../../src/domain/base/format-table.ts';
import * as current from '../../src/index.ts';
import { withServer } from '../support/nats-server.ts';
import { oldRelease } from '../support/old-release.ts';
import { mixedFleet, type Deployment } from './mixed-fleet.ts';

const OLD = '0.5.0';
const OLD_FORMAT = formatFor.actorCalls;
const NEW = current.VERSION;
const release = await oldRelease(OLD);
const server = withServer();

test.skipIf(release === null)(
  'an actor keeps its state, open call, answers and reminders through an upgrade, a rollback and a raised format',
  async () => {
    const at = { servers: server().url, fleet: 'actors' };
    const { old, oldClient, address, client, start, replace, untilFormat } = await mixedFleet(at, release);
    for (const id of ['a', 'b']) await start(id, { version: OLD });
    await untilFormat(OLD_FORMAT);

    // A client needs only the type's name and the names of its methods.
    const methods = { sign() {}, remind() {}, visit() {} };
    const definition = { state: () => ({ versions: [] }), methods };
    const book = client.actor(current.defineActor('guest-book', definition), 'hall');
    const oldBook = oldClient.actor(old.defineActor('guest-book', definition), 'hall');
    const signed: string[] = [];

    const replaceAll = async (from: string, to: Deployment, format: number) => {
      const round = `round-${signed.length}`;
      const sign = () => oldBook.call('sign', undefined, { idempotencyKey: `sign ${round}` });
      expect(await sign()).toBe(signed.push(from));
      await book.call('remind', round);
      const visit = oldBook.call('visit', round, { idempotencyKey: `visit ${round}` });
      await expect
        .poll(async () => (await client.tasks({ type: 'gate', status: 'suspended' })).total)
        .toBe(1);

      for (const id of ['a', 'b']) await replace(id, id === 'a' ? 'SIGKILL' : 'SIGTERM', to);
      await untilFormat(format);

      await client.named('gate', round).send({ type: 'open' });
      expect(await visit).toEqual([from, to.version, 0]);
      expect(await sign()).toBe(signed.length);
      expect(await oldBook.cancelReminder(round)).toBe(true);
      for (const each of [book, oldBook]) expect((await each.state()).versions).toEqual(signed);
    };

    await replaceAll(OLD, { version: NEW, formatMax: OLD_FORMAT }, OLD_FORMAT);
    expect(await old.verifyLedger(address)).toMatchObject({ problems: [] });
    await replaceAll(NEW, { version: OLD }, OLD_FORMAT);
    await replaceAll(OLD, { version: NEW }, FORMAT_LATEST);
    expect(await current.verifyLedger(address)).toMatchObject({ problems: [], outcomes: { failed: 0 } });
  },
);
