/** A page is sent only what has changed, and can follow a name from one actor to the next. */
import * as fc from 'fast-check';
import { expect, onTestFinished, test } from 'vitest';
import { StreamContexts } from '../../src/browser/contexts.ts';
import { SentContexts, ShownSnapshot } from '../../src/http/live/snapshot-changes.ts';
import { expectTable } from '../support/cost-tables.ts';
import { cardsOf, follow, withBoards } from './support.ts';

const startBoard = withBoards();

test('the costs under Sent to a page are those of a real stream, and a card takes under 2 KB', async () => {
  const { actor, page, link } = await startBoard();
  await actor.call('set', { cards: cardsOf(1_000) });
  const remote = page();
  const heard = [];
  const bytes = new Map();
  const measure = async (name, act, isDone) => {
    link.streamed = '';
    await act();
    await expect.poll(isDone).toBe(true);
    bytes.set(name, Math.ceil(Buffer.byteLength(link.streamed) / 500) * 500);
  };
  const cards = () => remote.getSnapshot().context.cards;
  const listen = () => onTestFinished(remote.on((event) => heard.push(event)));
  const text = 'changed '.repeat(23);
  await measure('opening the page', listen, () => cards() !== undefined);
  await measure(
    'changing one card',
    () => actor.call('edit', [500, text]),
    () => cards()[500].text === text,
  );
  await measure(
    'an event without a change',
    () => actor.call('point', { x: 1 }),
    () => heard.length === 1,
  );
  expect(bytes.get('changing one card')).toBeLessThan(2_000);
  const lines = [['operation', 'bytes'], ...bytes].map(
    ([name, count]) => `${name.padEnd(26)}${String(count).padStart(8)}\n`,
  );
  expectTable('Sent to a page', lines.join(''));
});

const contextOf = (page) => expect.poll(() => page.getSnapshot().context);
const shown = (context, sequence = 1) => new ShownSnapshot({ sequence, context }, undefined);

function parsed(buffer) {
  const [, event, data] = /^event: (\w+)\ndata: (.*)\n\n$/s.exec(buffer.toString());
  return { event, data: JSON.parse(data) };
}

test('any series of contexts is rebuilt, even if the page changes what it was given', async () => {
  const splices = fc.array(
    fc.tuple(
      fc.nat(20),
      fc.nat(3),
      fc.jsonValue({ maxDepth: 2, stringUnit: fc.constantFrom('a', '😀', '😁', '"', '\n') }),
    ),
  );
  const property = fc.property(splices, (all) => {
    const [writer, reader, cards] = [new SentContexts(1e6).writer(), new StreamContexts(), cardsOf(20)];
    for (const [round, splice] of all.entries()) {
      cards.splice(...splice);
      const { context } = reader.snapshotOf(parsed(writer.eventFor(shown({ round, cards }))));
      expect(JSON.stringify(context)).toBe(JSON.stringify({ round, cards }));
      context.cards.reverse();
    }
  });
  await fc.assert(property);
});

test.each([
  ['a card is put first', 1_000, (cards) => [{ id: -1 }, ...cards]],
  ['a card is removed', 1_000, (cards) => cards.toSpliced(300, 1)],
  ['a card is moved', 1_000, (cards) => cards.toSpliced(900, 1).toSpliced(10, 0, cards[900])],
  ['a window slides', 1_000, (cards) => [...cards.slice(1), { id: -1 }]],
  [
    'every tenth card changes',
    10_000,
    (cards) => cards.map((card, i) => (i % 10 === 0 ? { ...card, isDone: true } : card)),
  ],
])('when %s, the change has under %i bytes', (_, bytesMax, change) => {
  for (const cards of [cardsOf(1_000), cardsOf(1_000).map(({ id }) => ({ id, text: 'x'.repeat(180) }))]) {
    const writer = new SentContexts(1e6).writer();
    writer.eventFor(shown(cards));
    expect(writer.eventFor(shown(change(cards))).length).toBeLessThan(bytesMax);
  }
});

test('streams that joined at different times share one change, and the kept contexts are bounded', () => {
  const contexts = new SentContexts(5_000);
  const writers = Array.from({ length: 50 }, () => contexts.writer());
  writers.forEach((writer, sequence) => writer.eventFor(shown(cardsOf(10), sequence)));
  const next = shown(cardsOf(11));
  const events = new Set(writers.map((writer) => writer.eventFor(next)));
  expect([...events].map((each) => parsed(each).event)).toEqual(['change']);
  contexts.writer().eventFor(shown(cardsOf(20)));
  expect(parsed(writers[0].eventFor(shown(cardsOf(12)))).event).toBe('snapshot');
});

test('a change has only the fields that its token grants', async () => {
  const { here, actor, page, link, name, mint } = await startBoard();
  await actor.call('set', { cards: cardsOf(10), secret: 'zq7' });
  const [narrow, blind] = [page(), page({ context: false })];
  for (const each of [narrow, blind]) follow(each);
  await contextOf(narrow).toEqual({ cards: cardsOf(10) });
  await actor.call('set', { secret: 'zq7'.repeat(200) });
  await actor.call('add', { conclave$$to: 'zq7' });
  await contextOf(narrow).toEqual({ cards: [...cardsOf(10), null] });
  expect(link.streamed.match(/"edit"/g)).toHaveLength(1);
  expect(link.streamed).not.toContain('zq7');

  const wide = page({ context: true });
  follow(wide);
  await contextOf(wide).toHaveProperty('secret');
  await actor.call('set', { cards: cardsOf(11), secret: name });
  await contextOf(wide).toEqual({ cards: cardsOf(11), secret: name });
  await contextOf(narrow).toEqual({ cards: cardsOf(11) });
  expect(blind.getSnapshot().context).toEqual({});
  const [{ id }, headers] = [await actor.current(), { Authorization: `Bearer ${await mint()}` }];
  for (const route of ['events', 'history'])
    expect((await here.call(`/coordination/tasks/${id}/${route}`, { headers })).status).toBe(403);
});

test('a large state is sent as changes too, and a new stream begins whole with the grants of its token', async () => {
  const { here, actor, page, link } = await startBoard({});
  await actor.call('set', { cards: cardsOf(6_000) });
  const grants = {};
  const remote = page(grants);
  follow(remote);
  await contextOf(remote).toHaveProperty('cards');
  link.streamed = '';
  await actor.call('edit', [3_000, 'new']);
  await expect.poll(() => remote.getSnapshot().context.cards[3_000].text).toBe('new');
  expect(link.streamed.length).toBeLessThan(2_000);
  grants.context = ['secret'];
  here.http.setSigningKeys(['n'.repeat(32)]);
  await expect.poll(() => Object.keys(remote.getSnapshot().context)).toEqual(['secret']);
});

test.each([false, true])(
  'a page that follows the name shows no ended actor, with a listener: %s',
  async (listens) => {
    const { actor, fleet, page } = await startBoard();
    await actor.call('add', 'teapot');
    await actor.call('close');
    const grants = { send: undefined, start: undefined, once: undefined, events: listens };
    const [remote, plain] = [page(grants, { follow: 'name' }), page(grants)];
    const ends = follow(remote);
    follow(plain);
    if (listens) onTestFinished(remote.on(() => undefined));
    await expect
      .poll(plain.getSnapshot)
      .toMatchObject({ context: { cards: ['teapot'] }, connection: 'closed' });
    await expect.poll(remote.getSnapshot).toMatchObject({ status: 'done', connection: 'open' });
    expect(remote.getSnapshot().context).toEqual({});
    const failAndDelete = async (id) => {
      await actor.call('spoil').catch(() => undefined);
      await expect.poll(remote.getSnapshot).toMatchObject({ status: 'error', context: { cards: ['honey'] } });
      await fleet.delete(id, { force: true });
    };
    for (const end of [(id) => fleet.cancel(id, { force: true }), failAndDelete, () => actor.call('close')]) {
      await actor.call('add', 'honey');
      await contextOf(remote).toEqual({ cards: ['honey'] });
      await end((await actor.current()).id);
      await contextOf(remote).toEqual({});
    }
    expect(ends).toEqual(['ALREADY_ENDED']);
  },
);

test('it learns of an actor that has gone while it was away', async () => {
  const { actor, fleet, page } = await startBoard();
  const { id } = await actor.send('add', 'teapot');
  const remote = page({}, { follow: 'name' });
  const subscription = remote.subscribe(() => undefined);
  await contextOf(remote).toEqual({ cards: ['teapot'] });
  subscription.unsubscribe();
  await actor.call('close');
  await fleet.delete(id);
  follow(remote);
  await contextOf(remote).toEqual({});
});

test('following a name needs a token for one', async () => {
  const { actor, page } = await startBoard();
  const { id } = await actor.send('add', 1);
  const ends = follow(
    page({ id, name: undefined, start: undefined, once: undefined, events: false }, { follow: 'name' }),
  );
  await expect.poll(() => ends).toEqual(['INVALID']);
  expect(() => page({}, { follow: true })).toThrow(/follow/);
});
