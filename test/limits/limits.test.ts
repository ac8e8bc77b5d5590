/** Input far beyond each fixed limit is refused clearly, with work that grows no faster than the input, in bounded memory. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { beforeAll, describe, expect, test } from 'vitest';
import { tableRows, textOf } from '../support/docs.ts';
import { excesses, FAR_TIMES, titleOf } from './over-limit-cases.ts';
import type { Measured } from './measure.ts';

/** Limits that no input exceeds here, by the start of their row. A new limit belongs in `over-limit-cases.ts` if it refuses anything. */
const unmeasured = {
  'shed load rather than refuse an input; see floods.test.ts': [
    'heartbeats processed per agent',
    'time spent on one agent',
    'time spent on all clients',
    'requests waiting for the ledger',
    'task ids that clients wait for',
    'requests and subscriptions that wait',
    'messages from other tasks that are [deferred]',
    'events of a callback that wait',
    '[failed or diverged recipients]',
  ],
  'follow from settings; see full-fleet.test.ts and small-ledger.test.ts': ['ledger size', 'snapshot size'],
  'need more tasks than a small fleet has': ['a bulk change by', 'operations of `sendMany`'],
  'count failures, not input': [
    'attempts lost along with',
    'attempts in a row that are lost',
    'attempts lost or taken back',
    'retries refunded',
    'wait for a retry',
    'lost attempts of a promise',
  ],
  'bound what is kept or shown, and refuse nothing': [
    'attempts retained',
    'inherited tags',
    'charts stored for display',
    'JSON Schemas',
    'fixed defaults',
    "names of an actor's methods",
    'types',
    '[invalid messages]',
    'ballots that `ask` returns',
    'running steps that are shown',
    '[groups of rejected calls]',
    'methods of actors whose [calls are counted]',
    'successors',
    'stored error',
    'attempts kept once it suspends',
    'kept by the agent',
    'kept by one agent',
    'stored for one task',
    'stored for one task without the value stream',
    'entries of its [history]',
    'older entries that its history',
    "size of a timer's event in its history",
    'visited states',
    'waiting for a slow reader',
    'buffered during a replay',
    'shown on a chat page',
    'tasks that one page scans',
    'payloads and errors that one request searches',
    'rows of [history]',
    'causes that `failures` counts',
    'failed tasks that `failures` scans',
    'task types with rates',
    'invalid fields in an error',
    'reasons in a status',
    'ended spawned XState actors',
    'input or output of a promise',
    'promises and asynchronous actions',
    'type annotations',
    'snapshots kept for subscribers',
    'time for a stopped XState actor',
    'active leaf states',
    'progress note',
    "a handler's error",
  ],
};

const HEAP_MIB = 384;
/** The work may grow 1.4 times as fast as the input. Quadratic work would grow at least twice as fast. */
const GROWTH_MAX = 1.4 * (FAR_TIMES / 2);
/** Well below the 15 s for which a call is retried. */
const AT_ONCE_MS = 10_000;

test('every fixed limit has a row, and every row a limit', () => {
  const page = textOf('docs/reference/limits.md');
  const limits = tableRows(page.slice(page.indexOf('\n## Fixed limits\n'))).map(([name = '']) => name);
  const starts = [...new Set(excesses.map(({ limit }) => limit)), ...Object.values(unmeasured).flat()];
  const rowOf = (start: string): string =>
    limits.includes(start) ? start : (limits.find((limit) => limit.startsWith(start)) ?? start);
  expect(starts.map(rowOf).toSorted()).toEqual(limits.toSorted());
});

describe(`${FAR_TIMES} times the limit is refused`, () => {
  const measured = new Map<string, Measured>();

  beforeAll(async () => {
    const args = [`--max-old-space-size=${HEAP_MIB}`, join(import.meta.dirname, 'measure.ts')];
    // Cached code has no counters.
    const env = { ...process.env, NODE_COMPILE_CACHE: undefined };
    const { stdout } = await promisify(execFile)(process.execPath, args, { env });
    for (const line of stdout.trim().split('\n')) {
      const each = JSON.parse(line) as Measured;
      measured.set(each.title, each);
    }
  }, 1_200_000);

  test.each(excesses.map((each) => [titleOf(each), each] as const))(
    '%s',
    (title, { code, names, mayWait }) => {
      const { twice, far } = measured.get(title)!;
      for (const run of [twice, far])
        expect(run).toMatchObject({ code, message: expect.stringMatching(names), term: 1, problems: [] });
      expect(far.calls).toBeLessThan(GROWTH_MAX * twice.calls);
      expect(far.tookMs).toBeLessThan(mayWait === true ? 3 * AT_ONCE_MS : AT_ONCE_MS);
    },
  );
});
