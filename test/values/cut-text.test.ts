/** A state that holds text which is cut inside an emoji. */
import { describe, expect, test } from 'vitest';
import { assign, createMachine, log } from 'xstate';
import { defineActor } from '../../src/index.ts';
import { defineMachine } from '../../src/machines/index.ts';
import { fakeActor } from '../../src/simulation/index.ts';
import { codecFor } from '../../src/values/codec.ts';
import { plain } from '../../src/wire/encoding/plain.ts';
import { foreignAgent } from '../simulation/support/foreign-agent.ts';
import { HOUR, MINUTE, stage } from '../simulation/support/workflow-stage.ts';
import { logOf } from '../workflows/support/log.ts';
import { cut } from './support/samples.ts';

const roomWith = (values, previews: string[] = []) =>
  defineActor('work', {
    values,
    state: () => ({ previews }),
    methods: {
      post: ({ state }, text) => state.previews.push(text.slice(0, 5)),
      async mail({ state, step }, text) {
        return state.previews.push(await step('mail', () => text.slice(0, 5)));
      },
      async later({ state, step, sleep }, text) {
        const preview = await step('mail', () => text.slice(0, 5));
        await sleep('pause', MINUTE);
        return state.previews.push(preview);
      },
      announce({ state, emit }, text) {
        state.previews.push(text.slice(0, 5));
        emit(state.previews);
      },
      take: ({ state }) => state.previews.pop(),
    },
  });
const room = roomWith('json');
const machine = defineMachine(
  'work',
  createMachine({
    initial: 'open',
    states: {
      open: {
        on: {
          post: { actions: assign({ preview: ({ event }) => event.argument.slice(0, 5) }) },
          note: { actions: log('noted') },
          close: 'closed',
        },
      },
      closed: { type: 'final' },
    },
    output: ({ context }) => context.preview === cut,
  }),
);

describe.each(['json', 'exact'])('an actor with %s values', (values) => {
  test.each(['post', 'mail', 'later'])(
    'keeps it through %s, a cold time and another agent',
    async (method) => {
      const type = roomWith(values);
      const { fleet, pass, agentOf, worker } = await stage([type.handle()]);
      // A sender that knows only the name of the type, as a page does.
      await fleet.named('work', 'one').request({ type: method, argument: 'tea 🍵' }, { orStart: null });
      const actor = fleet.actor(type, 'one');
      const { saved } = await fleet.workflow((await actor.current()).id);
      expect(saved.map(({ name }) => name)).toEqual(['machine']);
      expect(await actor.call(method, 'b')).toBe(2);
      await pass(HOUR);
      await agentOf('ada').leave();
      await worker('bob');
      await actor.call(method, 'c');
      expect(await actor.state()).toEqual({ previews: [cut, 'b', 'c'] });
    },
  );

  test('may have it before the first step of a call', async () => {
    const type = roomWith(values, [cut]);
    const { fleet } = await stage([type.handle()]);
    await fleet.named('work', 'one').request({ type: 'later', argument: 'tea 🍵' }, { orStart: null });
    expect(await fleet.actor(type, 'one').state()).toEqual({ previews: [cut, cut] });
  });
});

test('JSON answers and events show it as U+FFFD, in a fleet and in the fake', async () => {
  const { fleet, pass } = await stage([room.handle()]);
  for (const actor of [fleet.actor(room, 'one'), fakeActor(room)]) {
    const events = [];
    const stop = actor.on((event) => events.push(event));
    await actor.call('announce', 'tea 🍵');
    expect(await actor.call('take')).toBe('tea \ufffd');
    await pass(1_000);
    stop();
    expect(events).toEqual([['tea \ufffd']]);
  }
});

test('a machine keeps it while it is cold, and still writes its log', async () => {
  const { fleet, pass } = await stage([machine.handle()]);
  const task = await fleet.submit(machine);
  for (const type of ['post', 'note', 'close']) {
    await pass(HOUR);
    await task.send({ type, argument: 'tea 🍵' });
  }
  expect(await task.result()).toBe(true);
  expect(await logOf(task)).toContain('noted');
});

test('keys that differ only in their lone surrogates stay apart and in order', () => {
  const shared = { at: new Date(0) };
  const state = {
    '\ud83c': shared,
    '\ufffd': 2,
    '\ud83d': shared,
    '\udc00': undefined,
    pattern: new RegExp(cut),
  };
  const codec = codecFor('actor', 'state');
  const read = codec.read(plain(codec.write(state, 'state')), 'state');
  expect(read).toStrictEqual(state);
  expect(Object.keys(read).slice(0, 3)).toEqual(Object.keys(state).slice(0, 3));
  expect(read['\ud83c']).toBe(read['\ud83d']);
});

test.each([
  ['an actor', room],
  ['a machine', machine],
])('only with it does %s need an agent with exactValues', async (_, type) => {
  const { fleet, pass, agentOf, world } = await stage([type.handle()]);
  const post = (name, argument) =>
    fleet.named(type, name).send({ type: 'post', argument }, { orStart: null });
  const [whole, withCut] = [await post('whole', 'tea'), await post('cut', 'tea 🍵')];
  await pass(5_000);
  await agentOf('ada').leave();
  foreignAgent(world, 'older', {}, ['durable', 'journal', 'largeValues']);
  for (const name of ['cut', 'whole']) await post(name, 'more');
  await pass(5_000);
  expect(await fleet.task(whole.id)).toMatchObject({ agent: 'older' });
  expect(JSON.stringify(await fleet.explain(withCut.id))).toContain('exactValues');
});
