/** What a run has decided stays decided, under changed code and plain timers. Harmless changes go on. */
import { describe, expect, test } from 'vitest';
import { DAY, HOUR, MINUTE } from '../simulation/support/workflow-stage.ts';
import { deployed, outcomeOf } from './support/deployed.ts';

describe.each([
  ['has passed', MINUTE],
  ['is still open', 90 * MINUTE],
])('an approval that has won against a limit which %s', (_name, limitMs) => {
  const options = { messages: ['approve'] };
  const expense = (changed) => async (context) => {
    const { receive, sleep, act, isNew } = context;
    const approval = (name = 'approval') => receive(name, { type: 'approve' });
    const winner = await Promise.race([
      isNew ? changed(approval, context) : approval(),
      sleep('limit', limitMs),
    ]);
    return act(winner ? 'pay' : 'reject');
  };

  test.each([
    [
      'a call before it',
      (approval, { call }) => call('notify', { type: 'child' }).then(() => approval()),
      [],
    ],
    ['a sleep before it', (approval, { sleep }) => sleep('pause', 5 * MINUTE).then(() => approval()), []],
    [
      'slow steps before it',
      (approval, { act }) =>
        act('a', 9_000)
          .then(() => act('b', 9_000))
          .then(() => approval()),
      ['a', 'b'],
    ],
    ['a slow step after it', (approval, { act }) => approval().then(() => act('a', 9_000)), ['a']],
    ['short I/O before it', (approval, { io }) => io(500).then(() => approval()), []],
  ])('still wins with %s', async (_change, changed, added) => {
    expect(await outcomeOf(expense(changed), options)).toMatchObject({
      result: 'pay',
      effects: ['pay', ...added],
    });
  });

  test.each([
    ['a new name', (approval) => approval('renamed')],
    ['a long sleep before it', (approval, { sleep }) => sleep('pause', DAY).then(() => approval())],
    ['slow I/O before it', (approval, { io }) => io(40_000).then(() => approval())],
  ])('is refused with %s, and goes on with the earlier code', async (_change, changed) => {
    const { finish, rollBack, fleet, task, effects } = await deployed(expense(changed), options);
    expect((await finish()).error.message).toMatch(/approval.*(startVersion|into a step)/);
    rollBack();
    await fleet.retry(task.id);
    await task.send({ type: 'go' });
    expect([await fleet.handle(task.id).result(), effects]).toEqual(['pay', ['pay']]);
  });
});

test('a loser that a deployment has shortened does not win', async () => {
  const { status, effects } = await outcomeOf(async ({ act, isNew }) => {
    const slow = act('a', 100).then(() => (isNew ? 'a' : act('more', 2_000)));
    await act(`book-${await Promise.race([slow, act('b', 1_000)])}`);
  });
  expect([status, effects]).toEqual(['diverged', ['a', 'b', 'more', 'book-b']]);
});

test('a loser keeps its place when a deployment removes a step from its middle', async () => {
  const { result } = await outcomeOf(async ({ act, isNew }) => {
    const slow = act('a', 100)
      .then(() => isNew || act('more', 2_000))
      .then(() => act('last'));
    return act(`book-${await Promise.race([slow, act('b', 1_000)])}`);
  });
  expect(result).toBe('book-b');
});

describe('a step that a crash has cut off', () => {
  const afterCrash = async (work) => {
    const run = await deployed(work, { beforeMs: 2_000, formatDelayMs: 1 });
    run.hostOf('ada').crash();
    await run.worker('bob');
    return run.finish();
  };

  test('is not taken for the one that a deployment has added, and so wins no decided race', async () => {
    const { result, effects } = await afterCrash(async ({ act, isNew }) => {
      const race = Promise.race([act('slowest', 9_000), act('slow', 2_500), act('quick', 500)]);
      const other = async () => (isNew && (await act('added', 7_000)), act('other', 100));
      const [winner] = await Promise.all([race, other()]);
      return act(`book-${winner}`);
    });
    expect([result, effects.filter((each) => each.startsWith('book'))]).toEqual([
      'book-quick',
      ['book-quick'],
    ]);
  });

  test('goes on in a smaller pool', async () => {
    const { status } = await afterCrash(async ({ act, isNew }) => {
      const items = Object.entries({ resize: 100, upload: 5_000, tag: 0, index: 400 });
      const worker = async () => {
        for (let item = items.shift(); item !== undefined; item = items.shift()) await act(...item);
      };
      await Promise.all([act('older', 300), ...Array.from({ length: isNew ? 1 : 3 }, worker)]);
    });
    expect(status).toBe('completed');
  });
});

describe('a plain timer', () => {
  const expense = ({ receive, io, act }) =>
    Promise.race([receive('approval', { type: 'approve' }), io(5_000)]).then((won) =>
      act(won ? 'pay' : 'reject', 4_000),
    );

  test('that has ended a wait wins against a later message', async () => {
    const { task, finish } = await deployed(expense);
    await task.send({ type: 'approve' });
    expect(await finish()).toMatchObject({ result: 'reject', effects: ['reject'] });
  });

  test('stays the winner if a crash cuts off the step that it led to', async () => {
    const { task, finish, hostOf, worker, effects } = await deployed(expense, { beforeMs: 12_000 });
    expect(effects).toEqual(['reject']);
    hostOf('ada').crash();
    await task.send({ type: 'approve' });
    await worker('bob');
    expect(await finish()).toMatchObject({ result: 'reject', effects: ['reject', 'reject'] });
  });

  test.each([1_000, 7_000])(
    'that has lost to a message after %i ms does not fail the task',
    async (beforeMs) => {
      const { task, finish, pass } = await deployed(expense, { beforeMs });
      await task.send({ type: 'approve' });
      await pass(HOUR);
      expect(await finish()).toMatchObject({ result: 'pay', effects: ['pay'] });
    },
  );
});

describe('an open task goes on when a deployment', () => {
  test('adds a step after a caught failure', async () => {
    const outcome = await outcomeOf(({ step, act, isNew }) =>
      step('card', () => Promise.reject(new Error('declined'))).catch(async () => {
        if (isNew) await act('note');
        return act('wallet');
      }),
    );
    expect(outcome).toMatchObject({ result: 'wallet', effects: ['wallet', 'note'] });
  });

  test.each([1, 2, 8])('changes the concurrency of a pool from 4 to %i', async (workers) => {
    const { status, effects, lastWakingMs } = await outcomeOf(async ({ act, isNew }) => {
      const items = Array.from({ length: 12 }, (_, i) => i);
      const worker = async () => {
        for (let i = items.shift(); i !== undefined; i = items.shift())
          for (const part of ['get', 'put']) await act(`${part}-${i}`, 900 - ((250 * i) % 850));
      };
      await Promise.all(Array.from({ length: isNew ? workers : 4 }, worker));
      if (isNew) await act('added');
    });
    expect([status, effects.length, lastWakingMs < 1_000]).toEqual(['completed', 25, true]);
  });

  test('shrinks a pool whose first item is still open', async () => {
    const { status, effects } = await outcomeOf(async ({ act, sleep, isNew }) => {
      const items = [0, 1, 2, 3, 4];
      const worker = async () => {
        for (let i = items.shift(); i !== undefined; i = items.shift()) {
          await sleep(`wait-${i}`, (i % 3 === 0 ? 70 : i) * MINUTE);
          await act(`mail-${i}`);
        }
      };
      await Promise.all(Array.from({ length: isNew ? 1 : 3 }, worker));
    });
    expect([status, effects.length]).toEqual(['completed', 5]);
  });

  test.each([
    ['removes quick', 0, () => null, 12],
    ['removes slow', 200, () => null, 12],
    ['renames', 0, (act, i) => act(`renamed-${i}`), 18],
  ])('%s parallel steps, and later wakings do not wait for them', async (_name, ms, instead, count) => {
    const { status, effects, lastWakingMs } = await outcomeOf(async ({ act, isNew, receive }) => {
      void receive('background', { type: 'never' });
      for (let i = 0; i < 6; i += 1)
        await Promise.all([isNew ? instead(act, i) : act(`metric-${i}`, ms), act(`answer-${i}`, 100)]);
    });
    expect([status, effects.length, lastWakingMs < 1_000]).toEqual(['completed', count, true]);
  });
});

describe('a saved value', () => {
  test('is not written again by a replay, also if a deployment adds an earlier step', async () => {
    const run = await deployed(async ({ sleep, save, act, isNew }) => {
      for (const lesson of [1, 2, 3]) {
        await save('status', lesson);
        if (isNew) await act(`added-${lesson}`);
        await sleep(`lesson-${lesson}`, 1_000);
      }
    });
    await run.finish();
    expect(run.statuses).toEqual([1, 2, 3]);
  });

  test('keeps what a step has saved, and takes what new code saves', async () => {
    const run = await deployed(async ({ step, save, isNew }) => {
      await save('status', 'begun');
      await step('work', () => save('status', 'done'));
      if (isNew) await save('status', 'checked');
    });
    await run.finish();
    expect(run.statuses).toEqual(['begun', 'done', 'checked']);
  });
});
