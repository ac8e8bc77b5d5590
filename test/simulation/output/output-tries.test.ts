/** Output of steps that run side by side, written against the primitive under steps: which pieces are withdrawn, and which repeated. */
import { describe, expect, test } from 'vitest';
import type { Handler, OutputPiece, TaskHandle } from '../../../src/index.ts';
import { workflowOf, type WorkflowAttempt } from '../../../src/runtime/agent/workflows/workflow-attempt.ts';
import { SeededRandom } from '../../../src/simulation/engine/random.ts';
import { simulateFleet } from '../../../src/simulation/index.ts';
import { sample } from '../../support/sample.ts';
import { read, shown } from '../support/output.ts';

const range = (count: number): number[] => Array.from({ length: count }, (_, i) => i);

interface Try {
  write(value: unknown): void;
  withdraw(): void;
  save(): Promise<void>;
}

interface Tools {
  readonly attempt: number;
  readonly durable: WorkflowAttempt;
  readonly write: (value: unknown) => void;
  readonly begin: (name: string) => Try;
  readonly pause: (ms: number) => Promise<void>;
}

/** The fleet is in the latest format, and the task runs on `ada`. */
async function start(run: (tools: Tools) => unknown, seed = 1, keepOutput = true) {
  const simulation = simulateFleet({ seed });
  const work: Handler = ({ attempt }, context) => {
    const durable = workflowOf(context);
    let current: object | null = null;
    durable.writer = () => current;
    const begin = (name: string): Try => {
      const token: Try = {
        write: (value) => {
          current = token;
          context.write(value);
          current = null;
        },
        withdraw: () => durable.tryEnded(token, 'withdrawn'),
        save: () => {
          durable.tryEnded(token, 'saved');
          return durable.commit({ values: [{ name, value: null }] });
        },
      };
      return token;
    };
    return run({ attempt, durable, write: context.write, begin, pause: simulation.sleep });
  };
  await simulation.joinFleet({ id: 'lead' });
  const join = (id: string) => simulation.joinFleet({ id, electable: false, tasks: { work } });
  await join('ada');
  await simulation.pass(90_000);
  const fleet = await simulation.connectFleet();
  return { simulation, join, fleet, task: await fleet.submit({ type: 'work', maxRetries: 20, keepOutput }) };
}

/** Takes each piece from a new reader. */
async function readOneByOne(task: TaskHandle): Promise<OutputPiece[]> {
  const pieces: OutputPiece[] = [];
  for (;;) {
    const reader = task.output({ after: pieces.at(-1)?.cursor });
    const next = await reader.next();
    await reader.return?.();
    if (next.done === true) return pieces;
    pieces.push(next.value);
  }
}

test('a try that was the only writer is withdrawn by one restart', async () => {
  const { task } = await start(async ({ begin, write }) => {
    write('start');
    const [first, second] = [begin('text'), begin('text')];
    first.write('wrong');
    first.withdraw();
    first.write('late');
    second.write('right');
    await second.save();
  });
  expect(await read(task)).toEqual([
    { kind: 'value', attempt: 1, number: 1, value: 'start', cursor: '1-1' },
    { kind: 'value', attempt: 1, number: 2, value: 'wrong', cursor: '1-2' },
    { kind: 'restart', attempt: 1, kept: 1, cursor: '1-3' },
    { kind: 'value', attempt: 1, number: 4, value: 'right', cursor: '1-4' },
  ]);
});

describe.each(['is tried again', 'fails', 'suspends', 'crashes'] as const)('a step that %s', (end) => {
  const interleaved = async ({ attempt, begin, durable, pause }: Tools): Promise<void> => {
    if (attempt === 1) {
      const [text, title] = [begin('text'), begin('title')];
      text.write('a');
      title.write('T');
      text.write('b');
      title.write('U');
      await title.save();
      text.write('c');
      await pause(end === 'crashes' ? 60_000 : 100);
      if (end === 'fails') throw new Error('broken');
      if (end === 'suspends') await durable.suspend({}, { at: durable.now() + 100 });
      text.withdraw();
    }
    const text = begin('text');
    for (const piece of 'abc') text.write(piece);
    await text.save();
  };

  test('loses its pieces, but a step that was saved between them keeps its own', async () => {
    const { task, simulation, join } = await start(interleaved);
    const live = read(task);
    if (end === 'crashes') {
      await simulation.pass(2_000);
      simulation.hostOf('ada').crash();
      await join('bob');
    }
    const pieces = await live;
    expect(shown(pieces).join('')).toBe('TUabc');
    expect(pieces.filter((each) => 'isRepeat' in each)).toMatchObject([{ value: 'T' }, { value: 'U' }]);
    expect(simulation.report().problems).toEqual([]);
    if (end !== 'crashes') expect(await readOneByOne(task)).toEqual(pieces);
  });
});

test('steps that are all saved cause no restart', async () => {
  const { task } = await start(async ({ attempt, begin }) => {
    if (attempt > 1) return;
    const [first, second] = [begin('first'), begin('second')];
    first.write(1);
    second.write(2);
    await second.save();
    await first.save();
    throw new Error('after the steps');
  });
  expect(await read(task)).toMatchObject([{ value: 1 }, { value: 2 }, { kind: 'restart', kept: 2 }]);
});

test('a commit does not keep the pieces of a step whose own commit is still queued', async () => {
  const { task } = await start(async ({ attempt, begin, durable }) => {
    const step = begin('text');
    step.write(`text ${attempt}`);
    if (attempt > 1) return;
    const commits = [durable.commit({ note: 'one' }), durable.commit({ note: 'two' })];
    durable.tryEnded(step, 'saved');
    await expect(durable.commit({ read: [7], cancel: [''] })).rejects.toThrow('cancel');
    await Promise.all(commits);
    await durable.commit({ note: 'three' });
    throw new Error('the step was not saved');
  });
  expect(shown(await read(task))).toEqual(['text 2']);
});

test.each(range(sample({ large: 8, small: 3 })))(
  'random tries side by side leave the pieces of the saved ones (seed %i)',
  async (seed) => {
    const saved: string[] = [];
    const random = new SeededRandom(seed);
    const chance = (share: number): boolean => random.below(100) < 100 * share;
    const { task } = await start(async ({ attempt, begin, durable, pause }) => {
      const branch = async (name: string): Promise<boolean> => {
        if (durable.saved.has(name)) return true;
        for (let count = 1; ; count += 1) {
          const step = begin(name);
          const pieces = range(3).map((i) => `${name} ${attempt}.${count}.${i}`);
          for (const piece of pieces) {
            await pause(random.below(50));
            step.write(piece);
          }
          if (chance(0.2)) return false;
          if (chance(0.5)) step.withdraw();
          else {
            await step.save();
            saved.push(...pieces);
            return true;
          }
        }
      };
      const ends = await Promise.all(['a', 'b', 'c', 'd'].map(branch));
      if (ends.includes(false)) throw new Error('broken');
    }, seed);
    const [live, resumed] = await Promise.all([read(task), readOneByOne(task)]);
    expect(saved).toHaveLength(12);
    expect(shown(live).sort()).toEqual(saved.sort());
    expect(shown(resumed)).toEqual(shown(live));
  },
);

describe('output of a replay', () => {
  test('is withheld and then published or discarded, unlike the output of a try', async () => {
    const { task } = await start(({ begin, durable, write }) => {
      durable.isReplaying = true;
      write('old');
      durable.settleWithheld(false);
      write('new');
      durable.settleWithheld(true);
      begin('step').write('inside');
      write('never settled');
    });
    expect(shown(await read(task))).toEqual(['new', 'inside']);
  });

  test('that exceeds 1 MiB ends in a gap', async () => {
    const { task } = await start(async ({ durable, write, pause }) => {
      await pause(1_000);
      durable.isReplaying = true;
      for (const _ of range(20)) write('x'.repeat(60_000));
      durable.isReplaying = false;
      durable.settleWithheld(true);
      write('end');
    });
    const pieces = await read(task);
    expect(pieces.slice(16)).toMatchObject([
      { kind: 'value', number: 17 },
      { kind: 'gap', from: 18, to: 20 },
      { value: 'end', number: 21 },
    ]);
  });
});

test('the task names its first ten running steps, until the attempt ends', async () => {
  const names = range(12).map((i) => `part-${i}`);
  const { task, fleet, simulation } = await start(async ({ durable, pause }) => {
    durable.runningSteps = () => names.map((name, startedAt) => ({ name, startedAt }));
    await pause(10_000);
  });
  await simulation.pass(3_000);
  expect((await fleet.task(task.id)).runningSteps).toEqual({
    names: names.slice(0, 10),
    since: range(10),
    total: 12,
  });
  await task.result();
  expect(await fleet.task(task.id)).not.toHaveProperty('runningSteps');
});

test('output that is not stored expires a minute after its attempt, also in time that the simulation skips', async () => {
  const { task, simulation } = await start(
    async ({ attempt, durable, write }) => {
      write(attempt);
      if (attempt === 1) await durable.suspend({}, { at: durable.now() + 3_600_000 });
    },
    1,
    false,
  );
  await simulation.pass(50_000);
  expect(shown(await read(task, { follow: false }))).toEqual([1]);
  await task.result();
  expect(shown(await read(task))).toEqual(['gap', 2]);
});
