/** A loop that swallows `Cancelled` still stops, and a cleanup that shares code with the work is not taken for such a loop. */
import pLimit from 'p-limit';
import { expect, onTestFinished, test, vi } from 'vitest';
import { defineWorkflow } from '../../src/index.ts';
import { HOUR, MINUTE, SECOND, shop } from './shop.ts';

const people = ['ann', 'bob', 'cy', 'di', 'ed', 'flo'];
const ignore = () => null;

/** `mail` takes 2 s, and the cancellation comes during its first or its second call. Only that call has its effect then. */
const loops = {
  'a loop': async (mail) => {
    for (const to of people) await mail(to).catch(ignore);
  },
  'a loop in a helper': async (mail) => {
    const all = async () => {
      for (const to of people) await mail(to).catch(ignore);
    };
    await all();
  },
  'a loop whose body is a helper': async (mail) => {
    const one = async (to) => {
      await Promise.resolve();
      await mail(to).catch(ignore);
    };
    for (const to of people) await one(to);
  },
  'a worker of a pool': async (mail) => {
    const queue = [...people];
    const workers = [1].map(async () => {
      while (queue.length > 0) await mail(queue.shift()).catch(ignore);
    });
    await Promise.all(workers);
  },
  'a limiter': (mail) => {
    const limit = pLimit(1);
    return Promise.allSettled(people.map((to) => limit(() => mail(to))));
  },
  'a chain of promises': (mail) =>
    people.reduce((last, to) => last.then(() => mail(to)).catch(ignore), Promise.resolve()),
  'an endless loop': async (mail) => {
    for (let n = 0; ; n += 1) await mail(people[n] ?? n).catch(ignore);
  },
};

test.for(Object.entries(loops))('%s stops', async ([, loop]) => {
  for (const [forMs, last] of [
    [SECOND, 'ann'],
    [3 * SECOND, 'bob'],
  ]) {
    const s = await shop();
    const task = await s.begin((_, { step }) => loop((to) => step(`mail-${to}`, s.act(to, 2 * SECOND))), {
      forMs,
    });
    expect(await s.cancel(task)).toBe(`cancelled ${last}`);
  }
});

test.for(Object.entries(loops).slice(0, -1))(
  '%s stops at its first wait, and what follows is the cleanup',
  async ([, loop]) => {
    const s = await shop();
    const task = await s.begin(async (_, { step, sleep }) => {
      await loop((to) => sleep(`wait-${to}`, 30 * SECOND).then(() => s.note(to)));
      await step('release', s.act('release'));
    });
    expect(await s.cancel(task, HOUR)).toBe('cancelled release');
  },
);

test('a retry helper stops, although its last try is outside its loop', async () => {
  const s = await shop();
  const task = await s.begin(async (_, { step }) => {
    const book = () => step('book', ({ signal }) => s.slow(20 * SECOND, signal).then(() => s.note('book')));
    for (let tries = 1; tries < 3; tries += 1)
      try {
        return await book();
      } catch {
        // It tries again.
      }
    return book();
  });
  expect(await s.cancel(task)).toBe('cancelled');
});

test('a run ends where its loop comes round after other work, and begins no further order', async () => {
  const s = await shop();
  const task = await s.begin(async (_, { step, sleep }) => {
    for (const id of people)
      try {
        await step(`charge-${id}`, s.act(`charge-${id}`));
        await sleep(`pack-${id}`, 3 * SECOND);
      } catch {
        await step(`refund-${id}`, s.act(`refund-${id}`));
      }
    await step('report', s.act('report'));
  });
  expect(await s.cancel(task)).toBe('cancelled refund-bob');
});

test('the jobs of a limiter that have begun all clean up', async () => {
  const s = await shop();
  const task = await s.begin((_, { step, sleep }) => {
    const limit = pLimit(2);
    const job = async (id, i) => {
      await step(`book-${id}`, s.act(`book-${id}`));
      await sleep(`use-${id}`, HOUR).finally(() => step(`free-${id}`, s.act(`free-${id}`, (i + 1) * SECOND)));
    };
    return Promise.all(people.map((id, i) => limit(() => job(id, i))));
  });
  expect(await s.cancel(task)).toBe('cancelled free-ann free-bob');
});

test('a finally inside a loop runs for the round that is cancelled', async () => {
  const s = await shop();
  const task = await s.begin(async (_, { step, sleep }) => {
    for (const id of people)
      try {
        await sleep(`use-${id}`, 3 * SECOND);
      } finally {
        await step(`free-${id}`, s.act(`free-${id}`));
      }
  });
  expect(await s.cancel(task)).toBe('cancelled free-bob');
});

test.for([
  ['at once', () => (run) => run()],
  ['after an await', () => async (run) => (await Promise.resolve(), await run())],
  ['through a limiter', () => pLimit(1)],
])('a cleanup may use the helper that has thrown, which calls its step %s', async ([, helperOf]) => {
  const s = await shop();
  const task = await s.begin(async (_, { step }) => {
    const through = helperOf();
    const each = async (action) => {
      for (const part of ['flight', 'hotel', 'car'])
        await through(() => step(`${action}-${part}`, s.act(`${action}-${part}`, 3 * SECOND)));
    };
    try {
      await each('book');
    } finally {
      await each('free');
    }
  });
  expect(await s.cancel(task)).toBe('cancelled book-hotel free-flight free-hotel free-car');
});

test.for(['a workflow', 'a bare handler'])(
  'in %s, a cleanup is told from the work by its callers alone',
  async (kind) => {
    const s = await shop();
    const handler = async (_, { step }) => {
      const api = async (action) => await step(`trip-${action}`, s.act(action, 3 * SECOND));
      const logged = async (action) => await api(action);
      const each = async (action) => {
        for (const part of ['flight', 'hotel', 'car']) await logged(`${action}-${part}`);
      };
      try {
        await each('book');
      } finally {
        await each('free');
      }
    };
    await s.join(kind === 'a workflow' ? [defineWorkflow('order').handle(handler)] : { order: handler });
    const task = await s.fleet.submit({ type: 'order' });
    await s.sim.pass(5 * SECOND);
    expect(await s.cancel(task)).toBe('cancelled book-hotel free-flight free-hotel free-car');
  },
);

test('code that swallows it once goes on', async () => {
  const s = await shop();
  const task = await s.begin(async (_, { step, receive }) => {
    await receive('coupon').catch(ignore);
    await step('ship', s.act('ship'));
  });
  expect(await s.cancel(task)).toBe('cancelled ship');
});

test('no place is taken before a cancellation', async () => {
  const s = await shop();
  const captured = vi.spyOn(Error, 'captureStackTrace');
  onTestFinished(() => captured.mockRestore());
  const places = () => captured.mock.calls.filter(([, above]) => above?.name === 'placeOf').length;
  const task = await s.begin((_, { step, receive }) => step('charge', ignore).then(() => receive('paid')), {
    forMs: MINUTE,
  });
  expect(places()).toBe(0);
  await s.cancel(task);
  expect(places()).toBe(2);
});
