/** The fields that an array has beside its items. */
import { runInNewContext } from 'node:vm';
import { expect, test, vi } from 'vitest';
import { defineWorkflow } from '../../src/index.ts';
import { withoutStarts } from '../../src/values/addresses.ts';
import { codecFor } from '../../src/values/codec.ts';
import { stage } from '../simulation/support/workflow-stage.ts';
import { logOf } from '../workflows/support/log.ts';
import { cut } from './support/samples.ts';
import { lenient } from '../support/lenient.ts';

class Rows extends Array {
  #count = 0;
  get count() {
    return this.#count;
  }
  get state() {
    return { secret: 'swordfish' };
  }
  get broken() {
    throw new Error('no');
  }
  get next() {
    return Promise.reject(new Error('no'));
  }
}

const codec = codecFor('exact', 'stepResult');
const again = (value) => codec.read(codec.write(value, 'result'), 'result');

test('every primitive is kept, and a hidden one stays hidden', () => {
  const fields = { a: 0, b: -0, c: NaN, d: 2n ** 64n, e: undefined, f: null, g: false, h: cut };
  const array = Object.defineProperty(Object.assign([new Date(0)], fields), 'hidden', { value: 1 });
  expect(Object.entries(again(array))).toStrictEqual(Object.entries(array));
  expect(again(again(array)).hidden).toBe(1);
});

test.each([0, 1, 64, 65, 5_000])(
  'a hidden field is found beside %i items, also in another realm',
  (length) => {
    for (const array of [Array(length).fill(1), runInNewContext(`Array(${length}).fill(1)`)]) {
      expect(codec.write(array, 'result').marks).toBeUndefined();
      expect(again(Object.defineProperty(array, 'count', { value: 7 })).count).toBe(7);
    }
  },
);

test('any other field is not stored, reads as undefined, and warns once', () => {
  const warn = vi.spyOn(process, 'emitWarning').mockReturnValue();
  expect(JSON.stringify(codecFor('actor', 'state').write(new Rows(), 'state'))).not.toContain('swordfish');
  const rows = again(again(Rows.of(1)));
  expect([rows.count, structuredClone(rows), JSON.stringify(rows)]).toEqual([0, [1], '[1]']);
  expect(warn).not.toHaveBeenCalled();
  const names = ['state', 'broken', 'next'];
  for (const array of [rows, again(rows)]) for (const name of names) expect(array[name]).toBeUndefined();
  expect(warn.mock.calls).toEqual(names.map((name) => [expect.stringContaining(`${name} is not stored`)]));
  warn.mockRestore();
  rows.state = 'read';
  expect(again(rows).state).toBe('read');
});

test('the shortest fields are kept, up to 1 KiB', () => {
  const match = again(/(?<id>\d)(?<unit>g)?/.exec(`${'x'.repeat(1_000)}7`));
  expect([match.index, { ...match.groups }]).toStrictEqual([1_000, { id: '7', unit: undefined }]);
  expect(Object.keys(match)).toEqual(['0', '1', '2', 'index', 'groups']);
});

test('a value with too many such arrays is stored with the last ones plain, and says so', () => {
  const matches = Array.from({ length: 1_200 }, () => /7/.exec(`7${'x'.repeat(900)}`));
  const onConverted = vi.fn();
  const read = codec.read(codec.write(matches, 'result', { onConverted }), 'result');
  expect([read[0].index, read.at(-1)]).toStrictEqual([0, ['7']]);
  expect(onConverted.mock.lastCall[0]).toBe(matches.at(-1));
});

test('they do not become items when an address in the array loses its start', () => {
  const array = again(Object.assign(Rows.of({ conclave$$to: {}, orStart: {} }), { page: 2 }));
  const safe = withoutStarts(array);
  expect([[...safe], safe.page, safe.count]).toEqual([[{ conclave$$to: {} }], 2, 0]);
});

test.each([
  [[], [[], 'Array', '[["length",9]]']],
  [[], [[], 'Array', '[["__proto__",null]]']],
  [{}, [[], 'Array', '[["orStart",1]]']],
  [{ a: {} }, [['a'], 'key', '"orStart"']],
])('marks that no SDK writes are refused: %j %j', (json, mark) => {
  expect(() => codec.read({ json, marks: JSON.stringify([mark]) }, 'payload')).toThrow(
    'marks that do not fit',
  );
});

test('an optional mark of a later release is skipped', () => {
  expect(codec.read({ json: [1], marks: '[[[],"Later"],[[]]]' }, 'payload')).toEqual([1]);
});

test('a workflow can pass such an array on, and is warned once if it reads what is missing', async () => {
  const type = defineWorkflow('order');
  const { fleet } = await stage([
    type.handle(async ({ payload: reads }, { step }) => {
      const rows = await step('reserve', () => new Rows());
      return reads ? typeof rows.state : rows;
    }),
  ]);
  expect((await (await fleet.submit(type, false)).result()).count).toBe(0);
  const reader = await fleet.submit(type, true);
  expect(await reader.result()).toBe('undefined');
  const log = (await logOf(reader)) + (await logOf(await fleet.submit(type, true)));
  expect(log.match(/result of step reserve[^:]*state is not stored/g)).toHaveLength(1);
});

test('where values are JSON, the loss warns once', async () => {
  const type = defineWorkflow('order', lenient);
  const result = () => [[1], Object.assign([], { count: 0 }), Object.assign([], { count: 1 })];
  const { fleet } = await stage([type.handle((_, { step }) => step('reserve', result))]);
  const log = (await logOf(await fleet.submit(type))) + (await logOf(await fleet.submit(type)));
  expect(log.match(/the result of step reserve holds an array[^;]*undefined: count/g)).toHaveLength(1);
});
