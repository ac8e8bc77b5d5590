/** A value that reaches a machine is what its type says, or is refused where it is read. */
import { EventEmitter } from 'node:events';
import { inspect } from 'node:util';
import { describe, expect, test } from 'vitest';
import { assign, createMachine, fromPromise, sendTo, spawnChild } from 'xstate';
import { z } from 'zod';
import { fromTask, named } from '../../src/machines/index.ts';
import { withMarks } from '../../src/values/sent-values.ts';
import { note, running, typeOf, withoutAgents } from './support/in-fleet.ts';

const at = new Date(5);
const text = at.toJSON();

async function recording(options = {}, settings = {}, others = (_: any): unknown[] => []) {
  const seen: any[] = [];
  const config = {
    context: ({ input }: any) => (seen.push(input), {}),
    on: { set: { actions: ({ event }: any) => seen.push(event) } },
  };
  const thing = typeOf('thing', config, {}, options);
  const world = await withoutAgents(() => [thing, ...others(thing)], { settings });
  await world.join();
  return { ...world, seen };
}

describe('an input or event', () => {
  test('arrives as the typed client sent it, and stays JSON for readers', async () => {
    const { fleet, thing, instance, seen, state } = await recording();
    const rich = { at, again: at, note: undefined, tags: new Set([1n]) };
    const event = { type: 'set', ...rich };
    const handle = await fleet.submit(thing, rich, { name: 'one' });
    await handle.send(event);
    await instance.request(event);
    await state();
    expect(seen).toStrictEqual([rich, event, event]);
    const json = { at: text, again: text, tags: [1] };
    expect((await fleet.task(handle.id)).payload).toStrictEqual(json);
    expect((await instance.history()).entries[0].data).toStrictEqual({ type: 'set', ...json });
  });

  test.each([
    ['a date', z.date(), at],
    ['text', z.string(), text],
  ])('is %s for a schema that asks for it', async (_, schema, value) => {
    const input = z.object({ at: schema, note: z.string().optional() });
    const { instance, seen } = await recording({ input, events: input.extend({ type: z.string() }) });
    await instance.request({ type: 'set', at, note: undefined }, { orStart: { at } });
    expect(seen).toStrictEqual([
      { at: value },
      { type: 'set', at: value, ...(value === at && { note: undefined }) },
    ]);
  });

  test('lacks an undefined field if the schema accepts the JSON, so a partial update erases nothing', async () => {
    const changes = z.object({ name: z.string().optional(), email: z.string().optional() });
    const { instance, seen } = await recording({ events: z.object({ type: z.string(), changes }) });
    await instance.request({ type: 'set', changes: { name: 'Ada', email: undefined } }, { orStart: null });
    expect(seen[1]).toStrictEqual({ type: 'set', changes: { name: 'Ada' } });
  });

  test('from a client, another machine or a workflow keeps its dates', async () => {
    const event = { type: 'set', at };
    const { fleet, instance, seen, play } = await recording({}, {}, (thing) => [
      typeOf('other', {
        invoke: { id: 'it', src: fromTask(thing), input: { at } },
        entry: [sendTo('it', event), sendTo(named(thing, 'one'), event)],
      }),
      {
        type: 'flow',
        handler: (_: any, { send }: any) =>
          send('tell', { type: thing, name: 'two', orStart: { at } }, event),
      },
    ]);
    await fleet.submitMany([{ type: 'other' }, { type: 'flow' }]);
    await play(500);
    await instance.send(event, { orStart: { at } });
    await play(1_000);
    expect(seen.map((each) => each.at)).toEqual(Array(7).fill(at));
  });

  test('with more dates than can be kept is refused, whoever sends it', async () => {
    const event = { type: 'set', all: Array.from({ length: 4_000 }, (_, i) => new Date(i)) };
    const { fleet, thing, instance, seen, play } = await recording({}, {}, (to) => [
      typeOf('other', { entry: sendTo(named(to, 'one'), event) }),
      { type: 'flow', handler: (_: any, { send }: any) => send('tell', { type: to, name: 'one' }, event) },
    ]);
    await expect(fleet.submit(thing, event)).rejects.toMatchObject({ fields: [{ field: 'inputMarks' }] });
    await play('start');
    await expect(instance.send(event)).rejects.toMatchObject({ fields: [{ field: 'eventMarks' }] });
    for (const sender of await fleet.submitMany([{ type: 'other' }, { type: 'flow' }]))
      expect(await sender.outcome()).toMatchObject({ status: 'failed', error: { code: 'INVALID' } });
    expect(seen).toHaveLength(1);
  });

  test('with a function is refused with a remedy', async () => {
    const { fleet, thing } = await recording();
    await expect(fleet.submit(thing, { notify() {} })).rejects.toThrow(
      /payload.notify.* is a function.*machine.provide/,
    );
  });

  test('gets no address that starts a task from its marks, and is refused if they are malformed', () => {
    const json = { start: { payload: 1 }, to: { conclave$$to: { type: 'a', name: 'b' } } };
    const marked = (marks: string) => withMarks({ json, marks, field: 'input' }, []);
    expect(marked('[[["to","orStart"],"same",["start"]]]')).toEqual(json);
    for (const marks of ['{', '[1]', '[[[],"other"]]', '[[[],"same",[]]]'])
      expect(() => marked(marks)).toThrow('has marks that do not fit');
  });
});

describe('the result of a promise', () => {
  class Decimal {
    digits = [1, 0];
    valueOf = () => 10;
    toString = () => 'ten';
    toJSON = () => '10.0';
  }
  class Id {
    toJSON = () => 'id-1';
  }
  const reply = () => {
    const request = Object.assign(new EventEmitter(), { header: 'secret' });
    const config = { key: 'secret', adapter() {} };
    const whole: any = {
      status: 200,
      config,
      data: { at },
      parsers: [String],
      socket: request.on('x', String),
    };
    return Object.assign(whole, { whole });
  };
  const response = () => new Response('body', { status: 201, headers: { ETag: 'v1' } });
  /** The result is kept in context, and read at a later event. */
  const reading = async (make: () => unknown, read: (kept: any) => unknown) => {
    const invoke = {
      src: fromPromise(async () => make()),
      onDone: { actions: assign({ kept: ({ event }: any) => event.output }) },
    };
    const world = await running(
      typeOf('thing', { invoke, on: { read: { actions: note(({ context }) => read(context.kept)) } } }),
    );
    const { notes } = await world.after(500, 'other', 'read');
    return {
      notes,
      error: (await world.fleet.task(world.id)).error?.message,
      stored: JSON.stringify(await world.fleet.workflow(world.id)),
    };
  };

  test.each([
    [
      reply,
      (kept: any) => [kept.status, kept.data.at.getTime(), typeof inspect(kept), typeof JSON.stringify(kept)],
      [200, 5, 'string', 'string'],
    ],
    [
      response,
      (kept: any) => [
        kept instanceof Response && inspect(kept) !== '',
        kept.status,
        kept.headers.get('etag'),
      ],
      [true, 201, 'v1'],
    ],
    [
      () => new Decimal(),
      (kept: any) => [kept > 9, `${kept}`, JSON.stringify(kept)],
      [true, 'ten', '"10.0"'],
    ],
    [() => new Id(), (kept: any) => kept === 'id-1', true],
  ])('keeps what can be stored: %#', async (make, read, expected) => {
    const { notes, stored } = await reading(make, read);
    expect(notes).toEqual([expected]);
    expect(stored).not.toContain('secret');
  });

  test.each([
    [reply, (kept: any) => kept.parsers[0](), 'context.kept.parsers.0 was a function'],
    [reply, (kept: any) => ({ ...kept }).config.key, 'key is not stored with it'],
    [response, (kept: any) => kept.json(), 'json is not stored with it: use it inside the actor'],
    [() => new Decimal(), (kept: any) => kept.digits, 'build the Decimal again from its toJSON()'],
  ])('is refused where the rest is read: %#', async (make, read, message) => {
    expect((await reading(make, read)).error).toContain(message);
  });

  test('that is an error answers as the thrown one did', async () => {
    class Busy extends Error {
      response = new Response(null, { status: 503 });
      request = new EventEmitter();
      limit = new Decimal();
      get isTemporary() {
        return true;
      }
    }
    const read = (error: any) => [
      error.isTemporary,
      error.response.status,
      error instanceof Busy,
      error.request,
      error.limit + 1,
    ];
    expect((await reading(() => new Busy(), read)).notes).toEqual([[true, 503, true, {}, 11]]);
  });
});

test.each([
  ['a function in context', assign({ undo: () => () => 1 })],
  ['an invalid option of a task', spawnChild(fromTask('job', { priority: 11 }))],
  ['options that only the leader refuses', spawnChild(fromTask('job', { replaces: true }))],
])('the refusal of %s does not repeat the actions of its event', async (_, refused) => {
  let emails = 0;
  const { play, instance } = await withoutAgents(() =>
    typeOf('thing', { on: { go: { actions: [() => (emails += 1), refused] } } }),
  );
  await play('join', 'start', 'go');
  expect([(await instance.outcome()).error.code, emails]).toEqual(['INVALID', 1]);
});

describe("the root's systemId", () => {
  const src = createMachine({
    after: { 10: { actions: sendTo(({ system }) => system.get('app'), { type: 'hello' }) } },
  });
  const config = { invoke: { src, onError: {} }, on: { hello: { actions: note(() => 'hello') } } };

  test('comes from the option', async () => {
    const { after } = await running(typeOf('thing', config, {}, { systemId: 'app' }));
    expect((await after(0)).notes).toEqual(['hello']);
  });

  test('is asked for when a child sends to an id that no actor can have', async () => {
    const { fleet, id } = await running(typeOf('thing', config));
    expect((await fleet.task(id)).error?.message).toMatch(/systemId app: .* the option systemId/);
  });
});
