/** A compensation does not overtake the work that it undoes, and delays for no other. */
import pLimit from 'p-limit';
import { describe, expect, test } from 'vitest';
import { defineActor, defineWorkflow, DoNotRetry } from '../../src/index.ts';
import { overtakenWork } from '../../src/runtime/reads/findings/overtaken-work.ts';
import { attention } from './attention.ts';
import { DAY, errors, HOUR, MINUTE, SECOND, shop } from './shop.ts';

const soldOut = (s) => () => s.slow(500).then(() => Promise.reject(new DoNotRetry('sold out')));
const inBranch = async (begin) => [await begin()];

describe('the first effect after a failed Promise.all', () => {
  /** Each gets functions that begin a booking of 3 s, and one that fails. */
  const groups = {
    steps: (hotel, flight) => Promise.all([hotel(), flight()]),
    branches: (hotel, flight) => Promise.all([inBranch(hotel), inBranch(flight)]),
    'nested groups': (hotel, flight) =>
      Promise.all([inBranch(() => Promise.all([hotel()])), inBranch(() => Promise.all([flight()]))]),
    'a then on the other step': (hotel, flight) => Promise.all([hotel().then(String), flight()]),
    'a then on the failed step': (hotel, flight) => Promise.all([hotel(), flight().then(String)]),
    'a limiter': (hotel, flight, limit = pLimit(2)) => Promise.all([limit(hotel), limit(flight)]),
    'branches in a limiter': (hotel, flight) => pLimit(2).map([hotel, flight], inBranch),
  };
  const trip =
    (s, group, { hotel = s.act('hotel', 3 * SECOND), options = {} } = {}) =>
    async (_, { step }) => {
      const video = (async () => [await step('video', s.act('video', 20 * SECOND))])();
      try {
        await group(
          () => step('hotel', hotel, options),
          () => step('flight', soldOut(s)),
        );
      } catch {
        await step('release', s.act('release'));
      }
      await video;
    };

  test.for(Object.keys(groups))('waits for its group, and for no other step: %s', async (name) => {
    const s = await shop();
    await s.begin(trip(s, groups[name]), { forMs: MINUTE });
    expect(s.effects).toEqual(['hotel', 'release', 'video']);
    expect(attention(s)).toEqual([]);
  });

  test('waits for the later steps of those branches, and keeps the order of its own effects', async () => {
    const s = await shop();
    await s.begin(
      async (_, { step, sleep }) => {
        const book = async () => {
          for (const name of ['reserve', 'confirm']) await step(name, s.act(name, 3 * SECOND));
        };
        try {
          await Promise.all([book(), step('flight', soldOut(s))]);
        } catch {
          await sleep('settle', SECOND);
          await Promise.all(['a', 'b'].map((name) => step(name, () => s.note(name))));
        }
      },
      { forMs: MINUTE },
    );
    expect(s.effects).toEqual(['reserve', 'confirm', 'a', 'b']);
  });

  test('does not wait for a step that a cancellation has stopped', async () => {
    const s = await shop();
    const hotel = () => Promise.reject(errors.refused());
    const task = await s.begin(trip(s, groups.steps, { hotel }), { forMs: 30 * SECOND });
    expect(await s.cancel(task, SECOND)).toMatch(/ release$/);
    expect(attention(s)).not.toContain('overtaken_work');
  });

  test('waits again after a crash', async () => {
    const s = await shop();
    await s.begin(trip(s, groups.steps), { forMs: 2 * SECOND });
    s.crash();
    await s.sim.pass(30 * SECOND);
    s.effects.length = 0;
    await s.join();
    await s.sim.pass(MINUTE);
    expect(s.effects).toEqual(['hotel', 'release', 'video']);
  });

  test.for([
    ['runs', (s) => ({ hotel: s.act('hotel', HOUR) })],
    ['is between tries', () => ({ hotel: () => Promise.reject(errors.unavailable()) })],
  ] as const)('goes on after a minute if a step still %s, which needs attention', async ([, of]) => {
    const s = await shop();
    const task = await s.begin(trip(s, groups.steps, of(s)), { forMs: 59 * SECOND });
    expect(s.effects).toEqual(['video']);
    await s.sim.pass(5 * SECOND);
    expect([s.effects, await task.status()]).toEqual([['video', 'release'], 'completed']);
    expect(attention(s)).toEqual(['overtaken_work']);
  });

  test('a run counts for a day, and those of a type share one finding', () => {
    const overtakes = new Map(
      ['t1', 't2', 't3'].map((id, i) => [id, { id, taskType: 'trip', at: i * HOUR }]),
    );
    const findings = (at) => overtakenWork({ state: { overtakes }, at } as never);
    expect(findings(DAY + 1)).toMatchObject([
      { subject: 'trip', id: 't3', names: ['t3', 't2'], since: HOUR },
    ]);
    expect(findings(DAY + 2 * HOUR)).toEqual([]);
  });

  test.for(['all', 'allSettled', 'limiter'])(
    'is not one that a branch of %s begins by itself',
    async (name) => {
      const s = await shop();
      await s.begin(
        async (_, { step }) => {
          const hotel = () => inBranch(() => step('hotel', s.act('hotel', 3 * SECOND)));
          const flight = async () => {
            try {
              await inBranch(() => step('flight', soldOut(s)));
            } catch {
              await step('train', s.act('train'));
            }
          };
          if (name === 'limiter') await pLimit(2).map([hotel, flight], inBranch);
          else await Promise[name]([hotel(), flight()]);
        },
        { forMs: MINUTE },
      );
      expect(s.effects).toEqual(['train', 'hotel']);
    },
  );
});

describe('the first step after a timeout', () => {
  test.for([
    [3, ['hotel', 'release'], []],
    [15, ['release', 'hotel'], ['overtaken_work']],
  ] as const)('waits ten seconds for a try of %i s', async ([seconds, effects, findings]) => {
    const s = await shop();
    await s.begin(
      (_, { step }) =>
        step('hotel', s.act('hotel', seconds * SECOND), { timeoutMs: SECOND, retries: 0 }).catch(() =>
          step('release', s.act('release')),
        ),
      { forMs: MINUTE },
    );
    expect([s.effects, attention(s)]).toEqual([effects, findings]);
  });
});

describe('a cancellation', () => {
  async function paying({ ms = 30 * SECOND, request: options = {}, type = {}, forMs = 5 * SECOND } = {}) {
    const s = await shop();
    const wallet = defineActor('wallet', {
      state: () => ({}),
      methods: { debit: ({ step }) => step('debit', s.act('debit', ms)) },
    });
    const task = await s.begin(
      async (_, { request, step, sleep }) => {
        const watch = sleep('watch', DAY).catch(() => step('unwatch', s.act('unwatch')));
        let isPaid = false;
        try {
          await request('pay', { type: wallet, name: 'ada' }, { type: 'debit' }, options);
          isPaid = true;
          await step('ship', s.act('ship'));
        } finally {
          await step('close', s.act(isPaid ? 'refund' : 'close'));
          await watch;
        }
      },
      { others: [wallet.handle()], options: type, forMs },
    );
    return { s, task };
  }

  test('awaits a request to an actor, in every branch', async () => {
    const { s, task } = await paying();
    expect(await s.cancel(task)).toBe('cancelled debit unwatch refund');
  });

  test('awaits it whenever it comes', async () => {
    for (let forMs = 0; forMs < 24; forMs += 3) {
      const { s, task } = await paying({ forMs });
      await s.cancel(task);
      expect(s.effects.includes('refund'), `after ${forMs} ms`).toBe(s.effects.includes('debit'));
    }
  });

  test.for([{ request: { timeoutMs: 2 * MINUTE } }, { type: { cleanupMs: 4 * MINUTE } }])(
    'awaits it for a limited time: %o',
    async (options) => {
      const { s, task } = await paying({ ms: HOUR, ...options });
      expect(await s.cancel(task)).toBe('suspended');
      await s.sim.pass(2 * MINUTE);
      expect([await task.status(), ...s.effects]).toEqual(['cancelled', 'unwatch', 'close']);
    },
  );

  test('does not await a request to a workflow', async () => {
    const s = await shop();
    const desk = defineWorkflow('desk');
    const task = await s.begin(
      async (_, { start, request }) => {
        await start('open', desk.task(null, { name: 'main' }));
        await request('ask', { type: desk, name: 'main' }, { type: 'ask' });
      },
      { others: [desk.handle((_, { sleep }) => sleep('closed', DAY))] },
    );
    expect(await s.cancel(task, SECOND)).toBe('cancelled');
  });
});
