/** The value stream under steady load, without faults and with all of them. */
import { describe, expect, test } from 'vitest';
import type { ConclaveError, TaskHandle } from '../../../src/index.ts';
import { sample } from '../../support/sample.ts';
import { MINUTE, SECOND, STREAM_BYTES, textOf, valueFleet } from '../support/value-fleet.ts';

const big = textOf(100_000);

test('ended tasks give way, so far more than the stream holds passes through it', async () => {
  const { connectFleet, shelf } = await valueFleet();
  const fleet = await connectFleet({ timeoutMs: 5 * MINUTE });
  for (let i = 0; i < 22; i += 1) {
    const payload = textOf(200_000, i);
    expect((await (await fleet.submit({ type: 'echo', payload })).result()) === payload).toBe(true);
  }
  expect(shelf.contents!.last * 32_768).toBeGreaterThan(2 * STREAM_BYTES);
});

describe('under all faults, with compaction running', () => {
  const seeds = Number(process.env['CONCLAVE_VALUE_SEEDS'] ?? sample({ large: 3, small: 1 }));
  test.each(Array.from({ length: seeds }, (_, i) => i + 1))(
    'no reference dangles, values read back as written, and the stream empties: seed %i',
    async (seed) => {
      const wrong: string[] = [];
      const simulation = await valueFleet({
        seed,
        ids: ['ada', 'bo', 'cy'],
        settings: { endedTasksMs: MINUTE, valueGraceMs: 1, snapshotLookMs: SECOND, maxRetries: 100 },
        tasks: {
          check: ({ payload, target }) => {
            if (payload !== textOf(50_000, target!)) wrong.push(target!);
            return textOf(40_000, `result ${target!}`);
          },
        },
      });
      const { connectFleet, trouble, sleep, settled, pass, shelf, state, events } = simulation;
      const fleet = await connectFleet({ timeoutMs: 100 * SECOND });
      const one = async (i: number): Promise<number> => {
        await sleep(i * 2 * SECOND);
        // Every fourth task waits, so that its payload is in the way of compaction.
        const delayMs = i % 4 === 0 ? 70 * SECOND : 1;
        try {
          const input = {
            type: 'check',
            target: `${i}`,
            payload: textOf(50_000, i),
            delayMs,
            idempotencyKey: `${i}`,
          };
          // The stream may be full for a while, but never for good.
          const submit = (): Promise<TaskHandle> =>
            fleet.submit(input).catch((error: unknown) => {
              if ((error as ConclaveError).isRetryable) return submit();
              throw error;
            });
          const task = await submit();
          if ((await task.result()) !== textOf(40_000, `result ${i}`)) wrong.push(`result ${i}`);
          return 1;
        } catch (thrown) {
          const error = thrown as ConclaveError;
          if (!error.isRetryable && error.code !== 'NOT_FOUND') wrong.push(`${i}: ${error.message}`);
          return 0;
        }
      };
      await (await fleet.submit({ type: 'length', payload: big })).result();
      const all = Promise.all(Array.from({ length: 40 }, (_, i) => one(i)));
      await trouble({ forMs: 100 * SECOND });
      const completed = (await settled(all)).filter(Boolean).length;
      await pass(7 * MINUTE);
      expect(wrong).toEqual([]);
      expect(completed).toBeGreaterThan(20);
      const targets = events('task.submitted').map(({ task }) => task.target);
      expect(new Set(targets).size).toBe(targets.length);
      expect(events('values.moved')).not.toEqual([]);
      expect([state.values.size, shelf.bytes]).toEqual([0, 0]);
    },
  );
});
