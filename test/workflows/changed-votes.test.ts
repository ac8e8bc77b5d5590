/** A deployment changes or renames an `ask` whose vote is open or decided. */
import { reasonOfDivergence } from '../simulation/support/divergence.ts';
import { describe, expect, test } from 'vitest';
import { defineWorkflow } from '../../src/index.ts';
import { HOUR, stage } from '../simulation/support/workflow-stage.ts';
import { lenient } from '../support/lenient.ts';
import { logOf } from './support/log.ts';

/** `work` gets the current `code.version`. `vote` answers the newest open vote. */
async function expense(work, options: object = lenient) {
  const [effects, code] = [[], { version: 1 }];
  const { fleet, pass } = await stage([
    defineWorkflow('expense', options).handle((_, context) =>
      work({ ...context, ...code, act: (name) => context.step(name, () => void effects.push(name)) }),
    ),
  ]);
  const task = await fleet.submit({ type: 'expense', maxRetries: 0 });
  await pass(HOUR);
  const open = async () => (await fleet.proposals({ status: 'open' })).proposals;
  const vote = async (person, decision) => {
    await fleet.vote({ proposal: (await open()).at(-1).id, person, decision });
    await pass(HOUR);
  };
  return { fleet, task, effects, code, vote, open, refusal: () => reasonOfDivergence({ fleet, pass }, task) };
}

describe('a renamed ask', () => {
  const renamed = async ({ ask, act, version }) => {
    const { approved } = await ask(version === 1 ? 'ok' : 'approval', { type: 'expense', people: ['alice'] });
    await act(approved ? 'pay' : 'reject');
  };

  test.each([
    ['approve', null, 'pay'],
    ['reject', 'approve', 'reject'],
  ])(
    'cannot reverse the decision to %s, and follows it under the old name',
    async (first, second, effect) => {
      const { fleet, task, effects, code, vote, refusal } = await expense(renamed);
      code.version = 2;
      await vote('alice', first);
      if (second !== null) await vote('alice', second);
      expect(await refusal()).toContain('the new ask approval reverses the decision of ok');
      expect(effects).toEqual([]);

      code.version = 1;
      await fleet.retry(task.id);
      expect([(await task.outcome()).status, effects]).toEqual(['completed', [effect]]);
    },
  );

  test('goes on with a warning if its voters decide the same again', async () => {
    const { task, effects, code, vote } = await expense(renamed);
    code.version = 2;
    await vote('alice', 'approve');
    await vote('alice', 'approve');
    expect(await logOf(task)).toContain('the new ask approval opens a vote like the one that ok has');
    expect(effects).toEqual(['pay']);
  });
});

test('an inserted approver does not get the decision of the next one', async () => {
  const { effects, code, vote, open, refusal } = await expense(async ({ ask, act, version }) => {
    const chain = version === 1 ? ['alice', 'carol'] : ['alice', 'bob', 'carol'];
    for (const [level, person] of chain.entries())
      await ask(`level-${level}`, { type: 'expense', people: [person] });
    await act('pay');
  });
  await vote('alice', 'approve');
  code.version = 2;
  await vote('carol', 'approve');
  expect(await refusal()).toContain('ask level-2 would repeat the vote of level-1');
  expect([effects, await open()]).toEqual([[], []]);
});

test.each([
  ['other data', { data: { cents: 119, currency: 'EUR' } }, true],
  ['other voters', { people: ['alice', 'carol'] }, true],
  ['another order', { data: { currency: 'EUR', cents: 100 }, people: ['bob', 'alice'] }, false],
  ['another description and timeout', { description: 'Expense', timeoutMs: 9 * HOUR }, false],
])('a decision counts for a proposal that now has %s', async (_name, change, isReported) => {
  const proposal = {
    type: 'expense',
    data: { cents: 100, currency: 'EUR' },
    people: ['alice', 'bob'],
    approvals: 1,
  };
  const { task, code, vote } = await expense(async ({ ask, sleep, version }) => {
    const decision = await ask('ok', version === 1 ? proposal : { ...proposal, ...change });
    await sleep('later', 2 * HOUR);
    return Object.keys(decision).sort();
  });
  await vote('alice', 'approve');
  code.version = 2;
  expect(await task.result()).toEqual(['approved', 'ballots', 'id', 'status']);
  expect((await logOf(task)).includes('the vote of ask ok was opened with another')).toBe(isReported);
});

describe('in the strict mode, an approval', () => {
  const paying =
    (change) =>
    async ({ ask, act, version }) => {
      const proposal = { type: 'expense', data: { cents: 100 }, people: ['alice'] };
      if ((await ask('ok', version === 1 ? proposal : { ...proposal, ...change })).approved) await act('pay');
    };

  test.each([{ data: { cents: 119 } }, { type: 'refund' }])('does not count for %o', async (change) => {
    const { task, effects, code, vote, refusal } = await expense(paying(change), {});
    code.version = 2;
    await vote('alice', 'approve');
    await refusal();
    expect(effects).toEqual([]);
    code.version = 1;
    await task.result();
    expect(effects).toEqual(['pay']);
  });

  test.each([
    [{ people: ['bob'] }, {}],
    [{ data: { cents: 119 } }, { changed: ['ok'] }],
  ])('counts for %o with the options %o', async (change, options) => {
    const { effects, code, vote } = await expense(paying(change), options);
    code.version = 2;
    await vote('alice', 'approve');
    expect(effects).toEqual(['pay']);
  });
});

test('unchanged code may ask the same again, and get another answer', async () => {
  const { task, effects, vote } = await expense(async ({ ask, act }) => {
    for (
      let round = 1;
      !(await ask(`ok-${round}`, { type: 'expense', people: ['alice'] })).approved;
      round += 1
    );
    await act('pay');
  });
  await vote('alice', 'reject');
  await vote('alice', 'approve');
  expect([await logOf(task), effects]).toEqual(['', ['pay']]);
});
