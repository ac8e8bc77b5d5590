/** Real processes of releases 0.5.0 to 0.8.0 beside those of the working tree, with an actor that is in the middle of a call. */
import { describe, expect, onTestFinished, test } from 'vitest';
import { FORMAT_LATEST } from '../../src/domain/base/format-table.ts';
import * as current from '../../src/index.ts';
import { withServer } from '../support/nats-server.ts';
import { oldRelease } from '../support/old-release.ts';
import { mixedFleet, type Deployment } from './mixed-fleet.ts';

const NEW = current.VERSION;
const withoutRooms = await oldRelease('0.5.0');
const releases = [
  { earlier: '0.5.0', oldFormat: 5, release: withoutRooms },
  { earlier: '0.6.0', oldFormat: 6, release: await oldRelease('0.6.0') },
  { earlier: '0.7.0', oldFormat: 7, release: await oldRelease('0.7.0') },
  { earlier: '0.8.0', oldFormat: 8, release: await oldRelease('0.8.0') },
];
const server = withServer();

describe.each(releases)('release $earlier', ({ earlier, oldFormat, release }) => {
  test.skipIf(release === null)(
    'an actor keeps its state, open call, answers and reminders through an upgrade, a rollback and a raised format',
    async () => {
      const at = { servers: server().url, fleet: `actors-${oldFormat}` };
      const { old, oldClient, address, client, start, replace, untilFormat } = await mixedFleet(at, release);
      for (const id of ['a', 'b']) await start(id, { version: earlier });
      await untilFormat(oldFormat);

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

      await replaceAll(earlier, { version: NEW, formatMax: oldFormat }, oldFormat);
      expect(await old.verifyLedger(address)).toMatchObject({ problems: [] });
      await replaceAll(NEW, { version: earlier }, oldFormat);
      await replaceAll(earlier, { version: NEW }, FORMAT_LATEST);
      expect(await current.verifyLedger(address)).toMatchObject({ problems: [], outcomes: { failed: 0 } });
    },
  );

  test.skipIf(release === null)(
    'its agent and its client get an edited large state, and a backlog in parts',
    async () => {
      const { old, oldClient, address, client, untilFormat } = await mixedFleet(
        { servers: server().url, fleet: `costs-${oldFormat}` },
        release,
      );
      const roomOf = ({ defineActor }: typeof current) =>
        defineActor('room', {
          state: () => ({ lines: ['é'.repeat(200_000)] }),
          methods: {
            say: ({ state }, line) => state.lines.push(line),
            reset: ({ state }) => void (state.lines = []),
            filter: async ({ state, step }, line) => state.lines.push(await step('filter', () => line)),
          },
        });
      const join = async (sdk: typeof current, id: string, more: Partial<current.JoinOptions>) => {
        const agent = await sdk.joinFleet({ ...address, id, handleSignals: false, ...more });
        onTestFinished(() => agent.leave());
        return agent;
      };
      await join(current, 'leader', { settings: { formatDelayMs: 1 } });
      await untilFormat(FORMAT_LATEST);
      const newer = await join(current, 'new', { electable: false, tasks: [roomOf(current).handle()] });
      const [room, oldRoom] = [client.actor(roomOf(current), 'hall'), oldClient.actor(roomOf(old), 'hall')];
      for (const line of ['a', '😀']) await room.call('say', line);
      expect((await oldRoom.state()).lines).toEqual(['é'.repeat(200_000), 'a', '😀']);
      await newer.leave();

      await join(old, 'old', { electable: false, tasks: [roomOf(old).handle()] });
      await oldRoom.call('say', 'b');
      expect((await room.state()).lines).toEqual(['é'.repeat(200_000), 'a', '😀', 'b']);
      await room.call('reset');
      await client.pause('type:room');
      const methods = Array.from({ length: 20 }, (_, i) => (i % 7 < 4 ? 'filter' : 'say'));
      const answers = Promise.all(methods.map((method) => room.call(method, method)));
      await expect.poll(async () => (await client.task((await room.current()).id)).waiting.unread).toBe(20);
      await client.resume('type:room');
      expect(await answers).toEqual(methods.map((_, i) => i + 1));
    },
  );
});

test.skipIf(withoutRooms === null)('a room keeps its events while an agent of 0.5.0 runs it', async () => {
  const at = { servers: server().url, fleet: 'rooms' };
  const { old, oldClient, address, client, untilFormat } = await mixedFleet(at, withoutRooms);
  const roomOf = ({ defineActor }: typeof current) =>
    defineActor('room', {
      state: () => ({ said: 0 }),
      methods: {
        say({ state, caller, emit }, text) {
          if (typeof emit === 'function') emit([caller?.user ?? 'nobody', text]);
          return (state.said += 1);
        },
      },
    });
  const join = async (sdk: typeof current, id: string, more: Partial<current.JoinOptions>) => {
    const agent = await sdk.joinFleet({ ...address, id, handleSignals: false, ...more });
    onTestFinished(() => agent.leave());
    return agent;
  };
  const host = (sdk: typeof current, id: string) =>
    join(sdk, id, { electable: false, tasks: [roomOf(sdk).handle()] });
  await join(current, 'leader', { settings: { formatDelayMs: 1 } });
  await untilFormat(FORMAT_LATEST);
  const room = client.actor(roomOf(current), 'hall');
  const heard: unknown[] = [];
  onTestFinished(room.on((event) => heard.push(event), { onMissed: () => heard.push('missed') }));

  const first = await host(current, 'first');
  expect(await room.call('say', 'one', { as: { user: 'ada' } })).toBe(1);
  await first.leave();
  const older = await host(old, 'old');
  expect(await room.call('say', 'two', { as: { user: 'ada' } })).toBe(2);
  await older.leave();
  await host(current, 'last');
  expect(await oldClient.actor(roomOf(old), 'hall').call('say', 'three')).toBe(3);
  await expect
    .poll(() => heard)
    .toEqual([
      ['ada', 'one'],
      ['nobody', 'three'],
    ]);
});
