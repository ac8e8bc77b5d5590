/** Output across steps and suspensions: replay is silent, and a restart withdraws exactly what is written again. */
import { describe, expect, test } from 'vitest';
import type { Handler, OutputPiece } from '../../../src/index.ts';
import { simulateFleet } from '../../../src/simulation/index.ts';
import { sample } from '../../support/sample.ts';
import { read, remaining, shown } from '../support/output.ts';
import { lenientHandlers } from '../../support/lenient.ts';
import { RetryLater } from '../../../src/index.ts';

const range = (count: number): number[] => Array.from({ length: count }, (_, i) => i);

async function fleetWith(work: Handler, simulation = simulateFleet({ seed: 1 })) {
  await simulation.joinFleet({ id: 'lead' });
  const join = (id: string) => simulation.joinFleet({ id, electable: false, tasks: { work } });
  await join('ada');
  return { simulation, join, fleet: await simulation.connectFleet() };
}

test('what is written around each kind of wait appears once', async () => {
  const { fleet, simulation } = await fleetWith(
    async ({ payload }, { write, log, step, sleep, call, receive }) => {
      if (payload === 'child') return;
      write('start');
      await receive('first');
      log('received');
      write('a');
      await step('plan', () => write('planning'));
      write('b');
      await sleep('rest', 5_000);
      write('c');
      await call('child', { type: 'work', payload: 'child' });
      write('d');
      await receive('none', { timeoutMs: 5_000 });
      write('end');
    },
  );
  const task = await fleet.submit({ type: 'work' });
  const live = read(task);
  await simulation.pass(2_000);
  await task.send('go');
  const pieces = await live;
  expect(pieces.map((piece) => (piece.kind === 'value' ? piece.value : piece.kind))).toEqual(
    'start log a planning b c d end'.split(' '),
  );
  expect(await read(task)).toEqual(pieces);
});

test('a restart keeps the pieces of saved steps, although their agent is dead', async () => {
  const { fleet, simulation, join } = await fleetWith(async ({ attempt }, { write, step }) => {
    await step('one', () => write('one'));
    await step('two', async () => {
      write('two');
      if (attempt === 1) await simulation.sleep(60_000);
    });
  });
  const task = await fleet.submit({ type: 'work' });
  const live = read(task);
  await simulation.pass(2_000);
  simulation.hostOf('ada').crash();
  await join('bob');
  expect(await live).toMatchObject([
    { value: 'one' },
    { value: 'two' },
    { kind: 'restart', attempt: 1, kept: 1 },
    { value: 'two', attempt: 2 },
  ]);
  expect(shown(await read(task))).toEqual(['one', 'two']);
});

test('a live reader follows more suspensions than the ledger keeps, and a late one gets a gap unless output is stored', async () => {
  const { fleet } = await fleetWith(async (_task, { write, sleep }) => {
    for (const i of range(50)) {
      write(i);
      await sleep(`rest-${i}`, 101);
    }
  });
  const task = await fleet.submit({ type: 'work', keepOutput: false });
  expect(shown(await read(task))).toEqual(range(50));
  expect(shown(await read(task))).toEqual(['gap', ...range(50).slice(-32)]);
});

test('a reader waits through days of virtual time', async () => {
  const { fleet } = await fleetWith(async (_task, { write, sleep }) => {
    write('good night');
    await sleep('rest', 3 * 86_400_000);
    write('good morning');
  });
  expect(shown(await read(await fleet.submit({ type: 'work' })))).toEqual(['good night', 'good morning']);
});

test('a fresh retry withdraws the output of all attempts', async () => {
  const { fleet } = await fleetWith(async ({ attempt }, { write, sleep }) => {
    write('before');
    await sleep('rest', 101);
    write('after');
    if (attempt === 2) throw new Error('broken');
  });
  const task = await fleet.submit({ type: 'work', maxRetries: 0 });
  const first = await read(task);
  await fleet.retry(task.id, { fresh: true });
  const rest = await read(task, { after: first.at(-1)?.cursor });
  expect(shown([...first, ...rest])).toEqual(['before', 'after']);
  expect(await read(task)).toEqual(rest.slice(1));
});

test.each(range(sample({ large: 5, small: 3 })))(
  'under faults, a reader gets each piece once or a gap (seed %i)',
  async (seed) => {
    const simulation = simulateFleet({ seed });
    const work: Handler = async ({ attempt }, { write, step, sleep }) => {
      for (const part of range(8)) {
        await step(`part-${part}`, async () => {
          for (const i of range(5)) {
            write(5 * part + i);
            await simulation.sleep(400);
          }
          if (attempt % 3 === 0) throw new Error('broken');
        });
        if (part % 2 === 1) await sleep(`rest-${part}`, 500);
      }
    };
    for (const id of ['ada', 'bob', 'cas']) await simulation.joinFleet({ id, tasks: { work } });
    const fleet = await simulation.connectFleet();
    const task = await fleet.submit({ type: 'work', maxRetries: 50 });
    // Gives up its reader after every seventh piece, and resumes with a new one.
    const resuming = async (): Promise<OutputPiece[]> => {
      const pieces: OutputPiece[] = [];
      for (let count = -1; count < pieces.length;) {
        count = pieces.length;
        for await (const piece of task.output({ after: pieces.at(-1)?.cursor }))
          if (pieces.push(piece) % 7 === 0) break;
      }
      return pieces;
    };
    const readers = Promise.all([read(task), resuming()]);
    await simulation.trouble({ forMs: 30_000 });
    expect(await task.outcome()).toMatchObject({ status: 'completed' });
    for (const pieces of [...(await readers), await read(task)]) {
      const values = remaining(pieces).flatMap((each) =>
        each.kind === 'value' ? [each.value] : range((each.to ?? 0) - each.from + 1).map(() => 'missing'),
      );
      expect(values.map((value, i) => (value === 'missing' ? i : value))).toEqual(range(40));
    }
    expect(simulation.report().problems).toEqual([]);
  },
);

describe('a step that runs again beside a saved one', () => {
  const cases = {
    'in the same attempt': { retries: 1, backoff: { firstMs: 10 } },
    'after a long pause': { retries: 1, backoff: { firstMs: 600_000 } },
    'after its time limit': { retries: 1, timeoutMs: 1_000 },
    'after a failed attempt': {},
    'after a crash': {},
  };

  test.each(Object.entries(cases))('is shown once %s', async (name, options) => {
    let tries = 0;
    const { fleet, simulation, join } = await fleetWith(async (_task, { write, step }) => {
      const text = async (): Promise<void> => {
        const isFirst = (tries += 1) === 1;
        write('a');
        await simulation.sleep(200);
        write('b');
        if (isFirst && /limit|crash/.test(name)) await simulation.sleep(5_000);
        else if (isFirst) throw new Error('the stream broke');
        write('c');
      };
      write('<');
      await Promise.all([step('text', text, options), step('title', () => write('T'))]);
      await step('rest', () => simulation.sleep(10_000));
      write('>');
    });
    const task = await fleet.submit({ type: 'work' });
    const live = read(task);
    if (name === 'after a crash') {
      await simulation.pass(2_000);
      simulation.hostOf('ada').crash();
      await join('bob');
    }
    expect(shown(await live).join('')).toBe('<Tabc>');
    expect(tries).toBe(2);
  });
});

test('an outer step that is tried again leaves the output of its saved inner step', async () => {
  const { fleet } = await fleetWith(async (_task, { write, step }) => {
    const outer = async ({ attempt }: { readonly attempt: number }): Promise<void> => {
      write(`outer ${attempt}`);
      await step('inner', () => write('inner'));
      if (attempt === 1) throw new Error('broken');
    };
    await step('outer', outer, { retries: 1 });
  });
  expect(shown(await read(await fleet.submit({ type: 'work' })))).toEqual(['inner', 'outer 2']);
});

test('removing a wait does not silence later output', async () => {
  const workWith =
    (hasWait: boolean): Handler =>
    async (_task, { write, step, sleep }) => {
      write('start');
      await step('plan', () => write('plan'));
      if (hasWait) await sleep('rest', 10_000);
      write('after');
      await step('finish', () => write('finish'));
      write('end');
    };
  const { fleet, simulation } = await fleetWith(workWith(true));
  const task = await fleet.submit({ type: 'work' });
  const live = read(task);
  await simulation.pass(2_000);
  await simulation.agentOf('ada').leave();
  await simulation.joinFleet({
    id: 'bob',
    electable: false,
    tasks: lenientHandlers({ work: workWith(false) }),
  });
  expect(shown(await live)).toEqual(['start', 'plan', 'after', 'finish', 'end']);
});

test('a task names the steps that are running', async () => {
  const { fleet, simulation } = await fleetWith(async (_task, { step }) => {
    await step('load', () => 1);
    await Promise.all(['left', 'right'].map((name) => step(name, () => simulation.sleep(10_000))));
  });
  const { id } = await fleet.submit({ type: 'work' });
  await simulation.pass(5_000);
  expect((await fleet.task(id)).runningSteps).toEqual({
    names: ['left', 'right'],
    since: [expect.any(Number), expect.any(Number)],
    total: 2,
  });
});

test.each(range(sample({ large: 6, small: 2 })))(
  'steps that stream side by side, fail and crash are each shown once (seed %i)',
  async (seed) => {
    const simulation = simulateFleet({ seed, crashes: 0.3 });
    const random = simulation.world.random('steps');
    const names = ['a', 'b', 'c', 'd'];
    const work: Handler = async (_task, { write, step }) => {
      const stream = (name: string) => async (): Promise<void> => {
        for (const i of range(3)) {
          await simulation.sleep(random.below(100));
          write(`${name}${i}`);
        }
        // Half of the steps are tried again in their attempt, and the others in the next.
        if (random.below(2) === 0)
          throw 'ac'.includes(name) ? new RetryLater({ afterMs: 500 }) : new Error('the stream broke');
      };
      await Promise.all(
        names.map((name) => step(name, stream(name), { retries: 50, backoff: { firstMs: 500, maxMs: 500 } })),
      );
    };
    for (const id of ['ada', 'bob']) await simulation.joinFleet({ id, tasks: { work } });
    const task = await (await simulation.connectFleet()).submit({ type: 'work', maxRetries: 50 });
    const pieces = await read(task);
    expect(await task.outcome()).toMatchObject({ status: 'completed' });
    expect(shown(pieces).sort()).toEqual(names.flatMap((name) => range(3).map((i) => `${name}${i}`)));
  },
);
