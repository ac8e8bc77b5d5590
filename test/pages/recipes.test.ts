/** The recipes of the guide to rooms. */
import { expect, onTestFinished, test } from 'vitest';
import { chat, join, presence, stayPresent } from '../../examples/rooms/recipes.ts';
import { SECOND, valueFleet } from '../simulation/support/value-fleet.ts';
import { follow, withBoards } from './support.ts';

const startBoard = withBoards([chat.handle(), presence.handle()]);

test('a page that joins gets each line once, also those around its read of the state', async () => {
  const { fleet, name, page } = await startBoard();
  const say = (text) => fleet.actor(chat, name).call('say', text);
  await say('earlier');
  const room = page({ type: chat, context: ['lines'] });
  const state = async () => {
    await say('in both');
    return room.state().finally(() => say('only an event'));
  };
  let shown = [];
  onTestFinished(join({ ...room, state }, (lines) => (shown = lines.map(({ text }) => text))));
  await expect.poll(() => shown).toEqual(['earlier', 'in both', 'only an event']);
});

test('pages see who is present, and each user once', async () => {
  const { page } = await startBoard();
  const pages = ['ada', 'ada', 'bob'].map((user) =>
    page({ type: presence, send: ['here'], context: ['users'], as: { user } }),
  );
  for (const each of pages) onTestFinished(stayPresent(each));
  follow(pages[0]);
  for (const each of pages)
    await expect(each.call('gone', 'bob')).rejects.toMatchObject({ code: 'FORBIDDEN' });
  await expect.poll(() => pages[0].getSnapshot().context.users?.toSorted()).toEqual(['ada', 'bob']);
});

test('a user who has stopped calling is removed', async () => {
  const { fleet, pass } = await valueFleet({ machines: [presence.handle()] });
  const room = fleet.actor(presence, 'lobby');
  const here = (user) => room.call('here', undefined, { as: { user } });
  await Promise.all(['ada', 'bob'].map(here));
  await pass(60 * SECOND);
  await here('bob');
  await pass(60 * SECOND);
  expect(await room.state()).toEqual({ users: ['bob'] });
});
