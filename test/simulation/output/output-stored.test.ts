/** Output that is read when no agent has it any more. */
import { expect, test } from 'vitest';
import type { Handler, OutputPiece, TaskHandle, TaskInput } from '../../../src/index.ts';
import { simulateFleet } from '../../../src/simulation/index.ts';
import { read, shown } from '../support/output.ts';

const range = (count: number): number[] => Array.from({ length: count }, (_, i) => i);
const soFar = { follow: false };

/** The fleet has just started, and the task runs on `ada`. */
async function start(
  handlerOf: (sleep: (ms: number) => Promise<void>) => Handler,
  input: Partial<TaskInput> = {},
) {
  const simulation = simulateFleet({ seed: 1 });
  const work = handlerOf(simulation.sleep);
  const join = (id: string) => simulation.joinFleet({ id, electable: false, tasks: { work } });
  await simulation.joinFleet({ id: 'lead' });
  await join('ada');
  const fleet = await simulation.connectFleet();
  const task = await fleet.submit({ type: 'work', ...input });
  const crash = (): void => simulation.hostOf('ada').crash();
  return { ...simulation, join, fleet, task, crash };
}

/** Each piece leads a new reader to the same later ones. */
async function expectResumable(task: TaskHandle, pieces: readonly OutputPiece[], every = 1): Promise<void> {
  for (let i = 0; i < pieces.length; i += every)
    expect(await read(task, { ...soFar, after: pieces[i]?.cursor })).toEqual(pieces.slice(i + 1));
}

test('a reader gets after a crash what a live one got, with the same cursors', async () => {
  const { task, crash } = await start(() => async (_, { step, write, log, sleep }) => {
    write('outside');
    await step('draft', () => {
      for (const token of ['a', { b: 1 }, null]) write(token);
      log('drafted', { words: 2 });
    });
    await sleep('pause', 1_000);
    log('awake');
    await step('send', () => write('sent'));
  });
  const live = await read(task);
  crash();
  expect(shown(live)).toEqual(['outside', 'a', { b: 1 }, null, 'sent']);
  expect(live.filter(({ kind }) => kind === 'log')).toMatchObject([
    { text: 'drafted', fields: { words: 2 }, step: 'draft' },
    { text: 'awake' },
  ]);
  expect(await read(task)).toEqual(live);
  await expectResumable(task, live);
});

test('the output of saved steps survives the crash of a running attempt, and the rest is withdrawn', async () => {
  const { task, crash, join, pass } = await start((sleep) => async ({ attempt }, { step, write }) => {
    await step('first', () => write('saved'));
    await step('second', async () => {
      write(`try ${attempt}`);
      if (attempt === 1) await sleep(3_600_000);
    });
  });
  await pass(2_000);
  crash();
  expect(shown(await read(task, soFar))[0]).toBe('saved');
  await join('bob');
  await task.result();
  expect(shown(await read(task))).toEqual(['saved', 'try 2']);
});

test('the log of every failed attempt is kept, and its values stay withdrawn', async () => {
  const { task, crash } = await start(
    () =>
      ({ attempt }, { write, log }) => {
        log(`attempt ${attempt}`);
        write(attempt);
        if (attempt < 40) throw new Error('again');
      },
    { keepOutput: true, maxRetries: 50, backoff: { firstMs: 1, maxMs: 1 } },
  );
  await task.result();
  crash();
  const pieces = await read(task);
  expect(pieces.flatMap((each) => (each.kind === 'log' ? each.text : []))).toEqual(
    range(40).map((i) => `attempt ${i + 1}`),
  );
  expect(shown(pieces)).toEqual([40]);
});

const conversation =
  (turns: number): (() => Handler) =>
  () =>
  async (_, { step, write, sleep }) => {
    for (const turn of range(turns)) {
      if (turn % 5 !== 4)
        await step(
          `turn ${turn}`,
          ({ attempt: count }) => {
            write(count === 1 && turn % 7 === 0 ? 'wrong' : turn);
            if (count === 1 && turn % 7 === 0) throw new Error('again');
          },
          { retries: 1 },
        );
      await sleep(`pause ${turn}`, 2_000);
    }
  };

test('a conversation of more attempts than the task lists is read whole, from any cursor', async () => {
  const { task, crash } = await start(conversation(70));
  await task.result();
  crash();
  const pieces = await read(task);
  expect(shown(pieces)).toEqual(range(70).filter((turn) => turn % 5 !== 4));
  await expectResumable(task, pieces, 3);
});

test('a fresh retry withdraws the stored output, however many attempts follow it', async () => {
  let runs = 0;
  const talk = conversation(45)();
  const { task, crash, fleet } = await start(
    () => async (running, context) => {
      if (runs > 0) return talk(running, context);
      await context.step('old', () => context.write('old'));
      throw new Error('failed');
    },
    { maxRetries: 0 },
  );
  const [old] = await read(task);
  runs += 1;
  await fleet.retry(task.id, { fresh: true });
  await task.result();
  crash();
  const pieces = await read(task);
  expect(shown(pieces)).toEqual(range(45).filter((turn) => turn % 5 !== 4));
  expect((await read(task, { after: old?.cursor }))[0]).toMatchObject({
    kind: 'restart',
    attempt: 1,
    kept: 0,
  });
});

test('a try that is withdrawn after a step beside it has stored its pieces stays withdrawn', async () => {
  const { task, crash } = await start((sleep) => async (_, { step, write }) => {
    const flaky = async ({ attempt: count }: { attempt: number }): Promise<void> => {
      write(count === 1 ? 'wrong' : 'right');
      await sleep(10);
      write(count === 1 ? 'wrong' : 'right');
      await sleep(200);
      if (count === 1) throw new Error('again');
    };
    const steady = async (): Promise<void> => {
      write('one');
      await sleep(50);
      write('two');
    };
    await Promise.all([step('flaky', flaky, { retries: 1 }), step('steady', steady)]);
  });
  await task.result();
  crash();
  const pieces = await read(task);
  expect(shown(pieces)).toEqual(['one', 'two', 'right', 'right']);
  await expectResumable(task, pieces);
});

test('a step of many tokens is stored in several reports, and read in several pages', async () => {
  const { task, crash } = await start(
    () =>
      (_, { step, write }) =>
        step('long', () => range(40_000).forEach((i) => write(`t${i}`))),
  );
  await task.result();
  crash();
  expect(shown(await read(task)).join()).toBe(
    range(40_000)
      .map((i) => `t${i}`)
      .join(),
  );
});

test('what one step writes beyond the buffer of its agent is a gap, and the rest is kept', async () => {
  const { task, crash } = await start(
    () =>
      (_, { step, write }) =>
        step('long', () => range(30).forEach((i) => write([i, 'x'.repeat(60_000)]))),
  );
  await task.result();
  crash();
  const [gap, ...values] = await read(task);
  expect(gap).toMatchObject({ kind: 'gap', from: 1, to: 13 });
  expect(values).toMatchObject(range(17).map((i) => ({ kind: 'value', number: 14 + i })));
});

test.each<[string, Partial<TaskInput>, boolean, string]>([
  ['a plain task', {}, false, 'gap'],
  ['a plain task with keepOutput', { keepOutput: true }, false, 'text'],
  ['a workflow with keepOutput: false', { keepOutput: false }, true, 'gap'],
])('%s, after its agent has dropped the output', async (_name, input, hasStep, expected) => {
  const { task, pass } = await start(
    () =>
      (_, { step, write }) =>
        hasStep ? step('only', () => write('text')) : write('text'),
    { ...input, expiresMs: 60_000 },
  );
  await task.result();
  await pass(120_000);
  expect(shown(await read(task))).toEqual([expected]);
});
