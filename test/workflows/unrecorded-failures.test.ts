/** Format 3 has no record of a step that threw. A strict replay of such a run lets the step run again, as every replay in that format did. */
import { expect, test } from 'vitest';
import { defineWorkflow } from '../../src/index.ts';
import { workflowOf } from '../../src/runtime/agent/workflows/workflow-attempt.ts';
import { MINUTE, stage } from '../simulation/support/workflow-stage.ts';

const apology = { name: 'apologise', kind: 'step', value: 'stored', tookMs: 0 };
const wait = { name: 'go', kind: 'receive', value: { since: 0 } };

/** Stores these records, and then gives the task to strict code that catches the error of `gift`. */
async function resumed(values, gift: () => string) {
  const effects: string[] = [];
  const code = [
    defineWorkflow('order').handle(async (_, { step, receive }) => {
      const act = (name, run = () => name) => step(name, () => (effects.push(name), run()), { retries: 0 });
      const got = await act('gift', gift).catch(() =>
        values.includes(apology) ? act('apologise') : 'thrown',
      );
      await receive('go');
      return [got, await act('ship')];
    }),
  ];
  const { fleet, pass, worker, agentOf } = await stage({
    order: (_, context) => workflowOf(context).suspend({ values }, { messages: 'any' }),
  });
  const task = await fleet.submit({ type: 'order' });
  await pass(MINUTE);
  const { counts } = await fleet.check(code);
  await agentOf('ada').leave();
  await worker('bob', code);
  await task.send('go');
  await pass(MINUTE);
  return { counts, effects, view: await fleet.task(task.id) };
}

const declined = (): never => {
  throw new Error('declined');
};

test.each([
  ['a wait', [wait], 'thrown'],
  ['a step and a wait', [apology, wait], 'stored'],
])('a step without a record passes before %s of format 3', async (_, values, got) => {
  const { counts, effects, view } = await resumed(values, declined);
  expect(counts).toMatchObject({ adds: 1, diverges: 0 });
  expect(effects).toEqual(['gift', 'ship']);
  expect(view).toMatchObject({ status: 'completed', result: [got, 'ship'] });
});

test('the task diverges if the step then succeeds, and so leaves out recorded work', async () => {
  const { effects, view } = await resumed([apology, wait], () => 'given');
  expect(effects).toEqual(['gift']);
  expect(view.diverged).toMatchObject({ expected: { name: 'apologise' } });
});

test('a step without a record is held before records of a later format', async () => {
  const { counts, effects, view } = await resumed([apology, { ...wait, journal: { after: 1 } }], declined);
  expect(counts).toMatchObject({ diverges: 1 });
  expect(effects).toEqual([]);
  expect(view.diverged).toMatchObject({ instead: { name: 'gift' } });
});
