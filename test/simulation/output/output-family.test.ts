/** The output of a chain of `continueAsNew`, and of descendants, as one stream. */
import { expect, test } from 'vitest';
import type { OutputPiece } from '../../../src/index.ts';
import { stage } from '../support/workflow-stage.ts';

async function all(pieces) {
  const read: OutputPiece[] = [];
  for await (const piece of pieces) read.push(piece);
  return read;
}
const valuesIn = (pieces) => pieces.filter(({ kind }) => kind === 'value').map(({ value }) => value);

/** Writes its path before and after its children. `widths` has the number of children on each level. */
const tree = async ({ payload: { path, widths } }, { step, call, write }) => {
  await step('before', () => write(`${path} begins`));
  const [width = 0, ...below] = widths;
  const children = Array.from({ length: width }, (_, i) => ({
    type: 'tree',
    payload: { path: `${path}/${i}`, widths: below },
  }));
  if (width > 0) await call('children', children);
  await step('after', () => write(`${path} ends`));
};
const treeOf = (...widths) => ({ type: 'tree', payload: { path: 'root', widths } });

const counter = async ({ payload }, { receive, step, write, continueAsNew }) => {
  const { isLast } = await receive('next');
  await step('write', () => write(payload));
  return isLast ? null : continueAsNew(payload + 1);
};

test('follows a name through continueAsNew, from its first task, and resumes behind any piece', async () => {
  const { fleet, pass } = await stage({ counter });
  const named = fleet.named('counter', 'one');
  await named.send({}, { orStart: 1 });
  await named.send({});
  await pass(1_000);
  expect(valuesIn(await all(named.output({ chain: true, follow: false })))).toEqual([1, 2]);
  const reading = all(named.output({ chain: true }));
  await named.send({});
  await named.send({ isLast: true });
  const pieces = await reading;
  expect(valuesIn(pieces)).toEqual([1, 2, 3, 4]);
  expect(new Set(pieces.map(({ task }) => task)).size).toBe(4);
  for (const [i, { cursor }] of pieces.entries())
    expect(await all(named.output({ chain: true, after: cursor }))).toEqual(pieces.slice(i + 1));
  expect(valuesIn(await all(fleet.handle(pieces[0].task).output()))).toEqual([1]);
});

test('includes descendants, and gives each piece once when it is resumed behind any piece', async () => {
  const { fleet } = await stage({ tree });
  await fleet.submit(treeOf(1));
  const task = await fleet.submit(treeOf(2, 2));
  const pieces = await all(task.output({ descendants: true }));
  const values = valuesIn(pieces);
  expect(new Set(values).size).toBe(14);
  expect(values).toHaveLength(14);
  expect(values.indexOf('root/1/0 begins')).toBeLessThan(values.indexOf('root/1/0 ends'));
  for (const [i, { cursor }] of pieces.entries()) {
    const rest = valuesIn(await all(task.output({ descendants: true, after: cursor })));
    expect(rest.toSorted()).toEqual(values.slice(i + 1).toSorted());
  }
});

test('reads more descendants than it has room for at a time', async () => {
  const { fleet } = await stage({ tree }, { slots: 50 });
  const task = await fleet.submit(treeOf(60, 1));
  const pieces = await all(task.output({ descendants: true }));
  expect(new Set(valuesIn(pieces)).size).toBe(2 * 121);
  expect(Math.max(...pieces.map(({ cursor }) => cursor.split('_').length))).toBeLessThanOrEqual(65);
});

test("shows a child's output while it runs, with its restart and its successor", async () => {
  const { fleet } = await stage({
    parent: (_, { call }) => call('child', { type: 'child', payload: 1 }),
    child: async ({ payload }, { step, write, receive, continueAsNew }) => {
      const flaky = ({ attempt }) => {
        write(`${String(payload)}, try ${String(attempt)}`);
        if (attempt < payload) throw new Error('again');
      };
      await step('write', flaky, { retries: 1 });
      return payload === 1 ? continueAsNew(2) : receive('never');
    },
  });
  const task = await fleet.submit({ type: 'parent' });
  const seen: unknown[] = [];
  for await (const piece of task.output({ descendants: true })) {
    expect(piece.task).not.toBe(task.id);
    seen.push(piece.value ?? piece.kind);
    if (piece.value === '2, try 2') await task.cancel();
  }
  expect(seen).toEqual(['1, try 1', '2, try 1', 'restart', '2, try 2']);
});

test('a cursor cannot lead to a task outside the family, or tell whether one exists', async () => {
  const { fleet } = await stage({ tree });
  const [own, other] = [await fleet.submit(treeOf(1)), await fleet.submit(treeOf(1))];
  const pieces = await all(other.output({ descendants: true }));
  const { task: stranger } = pieces.find(({ task }) => task !== other.id);
  const read = (after: string) => all(own.output({ descendants: true, after }));
  await expect(read(`0.${other.id}..`)).rejects.toMatchObject({ code: 'INVALID' });
  for (const id of [stranger, other.id, '0'.repeat(26)])
    expect((await read(`0.${own.id}.._1.${id}..`)).filter(({ task }) => task === id)).toMatchObject([
      { kind: 'gap', reason: 'the task is no longer kept' },
    ]);
  expect(() => own.output({ chain: true, after: '1-1' })).toThrow('after');
  await expect(all(fleet.handle('none').output({ chain: true }))).rejects.toMatchObject({
    code: 'NOT_FOUND',
  });
});

test('stops with the reason of its signal', async () => {
  const { fleet, pass } = await stage({ counter });
  const task = await fleet.submit({ type: 'counter' });
  const stop = new AbortController();
  const reading = all(task.output({ chain: true, descendants: true, signal: stop.signal })).catch(String);
  await pass(1_000);
  stop.abort('enough');
  expect(await reading).toBe('enough');
});
