/** A task's output and log, as readers get them through faults. */
import { describe, expect, test } from 'vitest';
import type { Handler, JoinOptions, OutputOptions, TaskHandle } from '../../../src/index.ts';
import { simulateFleet, type Simulation } from '../../../src/simulation/index.ts';
import { read, shown } from '../support/output.ts';

const MINUTE = 60_000;
const numbers = (count: number): number[] => Array.from({ length: count }, (_, i) => i + 1);

async function fleetWith(
  workOf: (simulation: Simulation) => Handler,
  { seed = 1, ...options }: Partial<JoinOptions> & { readonly seed?: number } = {},
) {
  const simulation = simulateFleet({ seed });
  await simulation.joinFleet({ id: 'lead', ...options });
  const join = (id: string) =>
    simulation.joinFleet({ id, electable: false, tasks: { work: workOf(simulation) }, ...options });
  await join('ada');
  return { simulation, join, fleet: await simulation.connectFleet(), pass: simulation.pass };
}

const counting =
  (count: number, everyMs = 100) =>
  ({ sleep }: Simulation): Handler =>
  async (_task, { write }) => {
    for (const number of numbers(count)) {
      write(number);
      await sleep(everyMs);
    }
  };

describe('a reader', () => {
  test.each([
    ['before', 0],
    ['during', 1_500],
    ['after', 30_000],
  ])('that starts %s the attempt gets every piece', async (_when, afterMs) => {
    const { fleet, pass } = await fleetWith(counting(20));
    const task = await fleet.submit({ type: 'work', delayMs: 500 });
    await pass(afterMs);
    expect(shown(await read(task))).toEqual(numbers(20));
  });

  test('gets values and log lines in one order, as they were when written', async () => {
    const { fleet } = await fleetWith(() => (_task, { write, log }) => {
      const value = { at: 1 };
      write(value);
      value.at = 2;
      log('half', { done: 0.5, error: new TypeError('no') });
      write(undefined);
    });
    expect(await read(await fleet.submit({ type: 'work' }))).toEqual([
      { kind: 'value', attempt: 1, number: 1, value: { at: 1 }, cursor: '1-1' },
      {
        kind: 'log',
        attempt: 1,
        number: 2,
        text: 'half',
        fields: { done: 0.5, error: 'TypeError: no' },
        cursor: '1-2',
      },
      { kind: 'value', attempt: 1, number: 3, value: null, cursor: '1-3' },
    ]);
  });

  test('gets a gap a minute after the attempt', async () => {
    const { fleet, pass } = await fleetWith(counting(5));
    const task = await fleet.submit({ type: 'work' });
    await pass(2 * MINUTE);
    expect(await read(task)).toMatchObject([{ kind: 'gap', attempt: 1, from: 1, to: 5 }]);
  });

  test('gets a gap if the agent has died since', async () => {
    const { fleet, simulation } = await fleetWith(counting(5));
    const task = await fleet.submit({ type: 'work' });
    await task.outcome();
    simulation.hostOf('ada').crash();
    const reason = 'agent ada does not reply on conclave.default.backlog.ada';
    expect(await read(task)).toMatchObject([{ kind: 'gap', from: 1, to: 5, reason }]);
  });

  test('gets nothing from a task that wrote nothing, however late, and from one that never ran', async () => {
    const { fleet, pass, simulation } = await fleetWith(counting(0));
    const [ran, cancelled] = [await fleet.submit({ type: 'work' }), await fleet.submit({ type: 'other' })];
    const waiting = read(cancelled);
    await pass(2 * MINUTE);
    simulation.hostOf('ada').crash();
    await cancelled.cancel();
    expect([await read(ran), await waiting]).toEqual([[], []]);
    expect(await fleet.task(ran.id)).not.toHaveProperty('output');
  });

  test('gets a whole burst when live, and only its last MiB when late', async () => {
    const { fleet } = await fleetWith(() => (_task, { write }) => {
      for (let i = 0; i < 300; i += 1) write('x'.repeat(9_998));
    });
    const task = await fleet.submit({ type: 'work', delayMs: 100 });
    expect((await read(task)).map(({ kind }) => kind)).toEqual(numbers(300).map(() => 'value'));
    const [gap, ...rest] = await read(task);
    expect(gap).toMatchObject({ kind: 'gap', from: 1, to: 196 });
    expect(rest.map(({ cursor }) => cursor)).toEqual(numbers(104).map((i) => `1-${196 + i}`));
  });

  test('finds the oldest attempts evicted beyond 32 MiB', async () => {
    const { fleet } = await fleetWith(() => (_task, { write }) => {
      for (let i = 0; i < 16; i += 1) write('x'.repeat(65_000));
    });
    const tasks: TaskHandle[] = [];
    for (let i = 0; i < 34; i += 1)
      await tasks[tasks.push(await fleet.submit({ type: 'work' })) - 1]?.outcome();
    const kinds = async (i: number) => (await read(tasks[i] as TaskHandle)).map(({ kind }) => kind);
    expect([await kinds(0), (await kinds(3)).length]).toEqual([['gap'], 16]);
  });

  test('resumes after any cursor', async () => {
    const { fleet } = await fleetWith(() => ({ attempt }, { write }) => {
      write('a');
      write('b');
      if (attempt === 1) throw new Error('broken');
    });
    const task = await fleet.submit({ type: 'work' });
    const pieces = await read(task);
    expect(pieces.map(({ kind }) => kind)).toEqual(['value', 'value', 'restart', 'value', 'value']);
    for (const [i, { cursor }] of pieces.entries())
      expect(await read(task, { after: cursor })).toEqual(pieces.slice(i + 1));
  });

  test('that does not follow ends with the output so far', async () => {
    const { fleet, pass } = await fleetWith(counting(100, 1_000));
    const task = await fleet.submit({ type: 'work' });
    await pass(2_500);
    expect(shown(await read(task, { follow: false }))).toEqual([1, 2, 3]);
  });

  test('that waits adds nothing to the ledger', async () => {
    const { fleet, pass } = await fleetWith(counting(0));
    const task = await fleet.submit({ type: 'other' });
    const reading = read(task);
    await pass(5_000);
    const { sequence } = await fleet.status();
    await pass(20_000);
    expect(await fleet.status()).toMatchObject({ sequence });
    await task.cancel();
    await reading;
  });

  test('is stopped by its signal and by closing the client', async () => {
    const { fleet, pass } = await fleetWith(counting(0));
    const task = await fleet.submit({ type: 'other' });
    const controller = new AbortController();
    const ends = Promise.allSettled([read(task, { signal: controller.signal }), read(task)]);
    await pass(5_000);
    controller.abort(new Error('enough'));
    await fleet.close();
    expect(await ends).toMatchObject([{ reason: { message: 'enough' } }, { reason: { code: 'CLOSED' } }]);
  });

  test('gets an error for bad input', async () => {
    const { fleet } = await fleetWith(counting(0));
    const task = await fleet.submit({ type: 'work' });
    expect(() => task.output({ after: '7' })).toThrow('after must be the cursor of a piece');
    expect(() => task.output({ folow: true } as OutputOptions)).toThrow('follow');
    for (const id of ['unknown', '*', 'a b'])
      await expect(read(fleet.handle(id))).rejects.toMatchObject({ code: 'NOT_FOUND' });
  });
});

describe('faults', () => {
  test('an agent killed mid-stream causes a restart, and no text is doubled', async () => {
    const { fleet, pass, join, simulation } = await fleetWith(counting(20));
    const reading = read(await fleet.submit({ type: 'work' }));
    await pass(1_000);
    simulation.hostOf('ada').crash();
    await join('bob');
    const pieces = await reading;
    expect(pieces.filter(({ kind }) => kind === 'restart')).toMatchObject([{ attempt: 1, kept: 0 }]);
    expect(pieces[0]).toMatchObject({ attempt: 1, value: 1 });
    expect(shown(pieces)).toEqual(numbers(20));
  });

  test('an attempt that is resumed after a false death is not withdrawn', async () => {
    const { fleet, pass, simulation } = await fleetWith(counting(100, 1_000));
    const task = await fleet.submit({ type: 'work' });
    const reading = read(task);
    await pass(2_000);
    simulation.hostOf('ada').pause();
    await pass(35_000);
    expect(await task.status()).toBe('pending');
    simulation.hostOf('ada').resume();
    const pieces = await reading;
    expect(await task.outcome()).toMatchObject({ attempt: 1 });
    expect(pieces.map((piece) => piece.kind === 'value' && piece.value)).toEqual(numbers(100));
  });

  test('what a handler writes after its time limit is dropped, but its log is stored', async () => {
    const { fleet } = await fleetWith(({ sleep }) => async ({ attempt }, { write, log, signal }) => {
      write(attempt);
      if (attempt > 1) return;
      await sleep(1_500);
      write('late');
      log('still here');
      signal.throwIfAborted();
    });
    const task = await fleet.submit({ type: 'work', runTimeoutMs: 1_000, backoff: { firstMs: 2_000 } });
    expect(await read(task)).toMatchObject([{ value: 1 }, { kind: 'restart' }, { value: 2 }]);
    expect((await fleet.task(task.id)).attempts[0]).toMatchObject({ end: 'timedOut', log: 'still here' });
  });

  test('a task that fails for good keeps its output, until it is retried by hand', async () => {
    const { fleet } = await fleetWith(() => ({ attempt }, { write }) => {
      write(attempt);
      if (attempt === 1) throw new Error('broken');
    });
    const task = await fleet.submit({ type: 'work', maxRetries: 0 });
    const first = await read(task);
    expect(first).toMatchObject([{ value: 1 }]);
    await fleet.retry(task.id);
    expect(await read(task, { after: first[0]?.cursor })).toMatchObject([{ kind: 'restart' }, { value: 2 }]);
  });
});

describe('write and log', () => {
  test('write refuses a value that is too large or cannot be sent, and log takes anything', async () => {
    const { fleet } = await fleetWith(() => (_task, { write, log }) => {
      const cycle: Record<string, unknown> = {};
      cycle['self'] = cycle;
      log('x'.repeat(100_000));
      log(new Error('thrown') as never, cycle);
      return ['x'.repeat(65_536), 'x'.repeat(65_537), cycle].map((value) => {
        try {
          write(value);
          return 'written';
        } catch (error) {
          return (error as { code: string }).code;
        }
      });
    });
    const task = await fleet.submit({ type: 'work' });
    expect(await task.result()).toEqual(['written', 'TOO_LARGE', 'INVALID']);
    expect(await read(task)).toMatchObject([
      { text: `${'x'.repeat(8_191)}…` },
      { text: 'Error: thrown', fields: { fieldsOmitted: expect.stringContaining('fields.self') as unknown } },
      { kind: 'value', number: 3 },
    ]);
  });

  test('a failed attempt stores the last 4 KiB of its log, which survive a fail-over', async () => {
    const { fleet, simulation, pass } = await fleetWith(() => ({ attempt }, { log }) => {
      for (let i = 0; i < 1_000; i += 1) log('größe 🙂', { i });
      if (attempt === 1) throw new Error('broken');
    });
    const task = await fleet.submit({ type: 'work' });
    await task.outcome();
    await simulation.joinFleet({ id: 'next' });
    await pass(5_000);
    simulation.hostOf('lead').crash();
    const [failed, completed] = (await fleet.task(task.id)).attempts;
    const whole = numbers(1_000).map((i) => `größe 🙂 {"i":${i - 1}}`);
    expect(whole.join('\n').endsWith(failed?.log ?? 'none')).toBe(true);
    expect(Buffer.byteLength(failed?.log ?? '')).toBeGreaterThan(4_092);
    expect(Buffer.byteLength(failed?.log ?? '')).toBeLessThanOrEqual(4_096);
    expect(completed).not.toHaveProperty('log');
    expect(simulation.report().problems).toEqual([]);
  });
});
