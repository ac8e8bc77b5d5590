/** A record is found by its name alone. The logs say when that name may stand for other work than it did, or for a result of another shape. */
import { describe, expect, test } from 'vitest';
import { findingsIn } from '../../src/sdk/steps/syntax/handler-text.ts';
import { HOUR, MINUTE, stage } from '../simulation/support/workflow-stage.ts';
import { logOf } from './support/log.ts';

const findingsOf = (body) => findingsIn(`async ({ payload }, { step, sleep }) => { ${body} }`);

/** The log of a task whose handler gets `isNew()`, which turns true after a minute. */
async function logOfRun(handler) {
  let isNew = false;
  const { fleet, pass } = await stage({ order: handler(() => isNew) });
  const task = await fleet.submit({ type: 'order' });
  await pass(MINUTE);
  isNew = true;
  expect((await task.outcome()).status).toBe('completed');
  return logOf(task);
}

describe('names in a loop', () => {
  test.each([
    ['position', 'for (const [i, mail] of MAILS.entries()) await step(`mail-${i}`, () => send(mail))'],
    ['position', 'for (let i = 0; i < MAILS.length; i++) await step("mail-" + i, () => send(MAILS[i]))'],
    ['position', 'for (let i = 0; i < M.length; i++) { const m = M[i]; await step(`m${i}`, () => send(m)) }'],
    ['position', 'const list = ["a", "b"]; list.map((mail, i) => step(`mail-${i}`, () => send(mail)))'],
    ['position', 'await pMap(PLAN.mails, ({ text }, index) => step(`mail-${index}`, () => send(text)))'],
    ['same key', 'for (const card of payload) await step("charge", ({ key }) => pay(card, key)).catch(log)'],
    [
      'same key',
      'for (const card of payload) try { await step("charge", ({ key }) => pay(card, key)); break } catch {}',
    ],
    [
      'same key',
      'for (const card of payload) { await step("charge", ({ key }) => pay(card, key)).catch(log); if (ok) break }',
    ],
    ['same key', 'payload.map((card) => { return step("charge", ({ key }) => pay(card, key)) })'],
  ])('%s: %s', (kind, body) => {
    expect(findingsOf(body).warnings).toEqual([expect.stringContaining(kind)]);
  });

  test.each([
    'for (const [i, mail] of payload.entries()) await step(`mail-${i}`, () => send(mail))',
    'const all = await step("load", load); all.map((mail, i) => step(`mail-${i}`, () => send(mail)))',
    'const all = []; all.push(payload); all.map((mail, i) => step(`mail-${i}`, () => send(mail)))',
    'for (const [i, mail] of MAILS.entries()) await step(`mail-${i}-${mail}`, () => send(mail))',
    'for (const [id, mail] of BY_ID.entries()) await step(`mail-${id}`, () => send(mail))',
    'for (const [i, ms] of PAUSES.entries()) { await sleep(`p${i}`, ms); await step(`try-${i}`, () => pay()) }',
    'for (const ms of PAUSES) await step("charge", ({ key }) => pay(key)).catch(() => sleep(`p${ms}`, ms))',
    'for (const host of MIRRORS) await step("fetch", () => get(host)).catch(log)',
    'for (const who of payload) if (who.agrees) { await step("pay", ({ key }) => pay(who, key)); return }',
    'for (const who of payload) if (who.agrees) return step("pay", ({ key }) => pay(who, key))',
    'for (const month of payload) await step(month, () => step("charge", ({ key }) => pay(month, key)))',
  ])('are right in %s', (body) => {
    expect(findingsOf(body).warnings).toEqual([]);
  });

  test('are reported before a deployment can change the list', async () => {
    const log = await logOfRun(() => async (_, { step }) => {
      for (const [i, mail] of ['welcome', 'tips'].entries()) await step(`mail-${i}`, () => mail);
    });
    expect(log).toContain('is named after its position in');
  });
});

test.each([true, false])('the key of a failed step is shared with other work: %s', async (isOther) => {
  const log = await logOfRun(() => async (_, { step }) => {
    let tries = 0;
    const first = ({ key }) => ((tries += 1) === 1 ? Promise.reject(new Error(key)) : key);
    await step('charge', first).catch(() => step('charge', isOther ? ({ key }) => `backup ${key}` : first));
  });
  expect(log.includes('step charge has another function than its failed use')).toBe(isOther);
});

describe('the fields of a result', () => {
  test.each([
    [['cents'], 'const q = await step("q", () => get()); pay(q.cents)'],
    [['cents'], 'const { cents, note = "" } = await step("q", () => get()); pay(cents, note)'],
    [['cents'], 'pay((await step("q", () => get())).cents)'],
    [
      ['isOk'],
      'const q = await step("q", () => { log(() => { return 1 }); return { isOk: get() } }); if (!q.isOk) no()',
    ],
    [[], 'const q = await step("q", () => get()); if (q.error) fail(q.error)'],
    [[], 'const q = await step("q", () => { if (a) return { error: 1 }; return {} }); if (q.error) no()'],
    [[], 'const q = await step("q", () => ({ a, b, c })); pay(q.a ?? 0, q.b?.id, q.c === undefined)'],
    [[], 'const q = await step("q", () => get()); q.total = 1; pay(q.total)'],
    [[], 'const q = await step("q", () => get()); pay(startVersion > 1 ? q.cents : q.amount)'],
    [[], 'let q = await step("q", () => get()); q = other(); pay(q.cents)'],
  ])('%j are expected by %s', (expected, body) => {
    expect(findingsOf(body).resultUses.flatMap(({ fields }) => fields)).toEqual(expected);
  });

  test.each([
    [['to'], 'for (const row of rows) mail(row.to)'],
    [['to'], 'for (const { to, cc = "" } of rows) mail(to, cc)'],
    [['to'], 'await Promise.all(rows.map((row) => mail(row.to)))'],
    [['to'], 'const one = ({ to }) => mail(to); await pMap(rows, one)'],
    [['to'], 'mail(rows[0].to)'],
    [[], 'for (const row of rows) mail(row.to ?? "", row.cc?.name)'],
    [[], 'for (const row of rows) mail(startVersion > 1 ? row.to : row.email)'],
  ])('%j are expected of each item by %s', (expected, body) => {
    const { resultUses } = findingsOf(`const rows = await step("rows", () => get()); ${body}`);
    expect(resultUses.flatMap(({ itemFields }) => itemFields)).toEqual(expected);
  });

  test.each([
    [[{ email: 'a' }], true],
    [[{ email: 'a' }, { to: 'b' }], false],
    [[], false],
  ])('are reported for the older list %j: %s', async (before, isReported) => {
    const simulation = await stage({});
    const old = await simulation.worker('old', {
      order: (_, { step, sleep }) => step('rows', () => before).then(() => sleep('day', HOUR)),
    });
    const task = await simulation.fleet.submit({ type: 'order' });
    await simulation.pass(MINUTE);
    await old.leave();
    await simulation.worker('new', {
      order: async (_, { step, sleep }) => {
        const rows = await step('rows', () => [{ to: 'a' }]);
        await sleep('day', HOUR);
        return rows.map((row) => `mail ${row.to}`);
      },
    });
    expect((await logOf(task)).includes('step rows lacks the field to')).toBe(isReported);
  });

  test('are reported if the result of older code lacks them', async () => {
    const simulation = await stage({});
    const begin = (id, order) => simulation.worker(id, { order });
    const old = await begin('old', async (_, { step, sleep }) => {
      await step('quote', () => ({ amount: 5 }));
      await sleep('approval', HOUR);
    });
    const task = await simulation.fleet.submit({ type: 'order' });
    await simulation.pass(MINUTE);
    await old.leave();
    await begin('new', async (_, { step, sleep }) => {
      const quote = await step('quote', () => ({ cents: 500 }));
      await sleep('approval', HOUR);
      await step('charge', () => `charged ${quote.cents}`);
    });
    expect(await logOf(task)).toContain('the saved result of step quote lacks the field cents');
  });

  test('may be optional', async () => {
    const log = await logOfRun(() => async (_, { step, sleep }) => {
      const user = await step('user', () => ({ name: 'a' }));
      await sleep('pause', HOUR);
      await step('mail', () => [user.name, user.nickname]);
    });
    expect(log).not.toContain('warning');
  });
});

test('a step that is added to a loop is reported when it runs for a past round', async () => {
  const log = await logOfRun((isNew) => async (_, { step, sleep }) => {
    for (const month of [1, 2]) {
      if (isNew()) await step(`notice-${month}`, () => null);
      await sleep(`month-${month}`, HOUR);
    }
  });
  expect(log.match(/the new step [^;]*/g)).toEqual([
    'the new step notice-1 has run although the task had already reached month-1',
  ]);
});

test.each([1, 3])('a pool of %i that a failure had stopped at 1 is reported if it goes on', async (size) => {
  const log = await logOfRun((isNew) => async (_, { step, sleep }) => {
    const items = ['a', 'b', 'c'];
    const worker = async () => {
      while (items.length > 0) {
        const item = items.shift();
        await step(`pay-${item}`, () => (item === 'b' ? Promise.reject(new Error('no')) : null));
      }
    };
    await Promise.all(Array.from({ length: isNew() ? size : 1 }, worker)).catch(() => sleep('review', HOUR));
  });
  expect(log.includes('step pay-c runs although the task had gone on without it')).toBe(size > 1);
});

test('a wait that replaces an open one is reported', async () => {
  const log = await logOfRun((isNew) => async (_, { receive, sleep }) => {
    await (isNew() ? receive('cancel', { timeoutMs: HOUR }) : sleep('trial', HOUR));
  });
  expect(log).toContain('the new receive cancel takes its whole time from now');
});

describe('a step that a deployment has moved behind a wait', () => {
  test('is reported when it gives its old result', async () => {
    const log = await logOfRun((isNew) => async (_, { step, sleep }) => {
      const check = () => step('stock', () => 1);
      if (!isNew()) await check();
      await step('mail', () => null);
      await sleep('approval', HOUR);
      if (isNew()) await check();
    });
    expect(log).toContain('step stock now follows approval, but has run before it');
  });

  test('is reported when the handler returns without it', async () => {
    const log = await logOfRun((isNew) => async (_, { step, receive }) => {
      if (!isNew()) await step('charge', () => null);
      if ((await receive('approval', { timeoutMs: HOUR })) !== null) await step('charge', () => null);
    });
    expect(log).toContain('the handler has returned without charge');
  });

  test('is not suspected of steps that have changed places', async () => {
    const log = await logOfRun((isNew) => async (_, { step, sleep }) => {
      for (const name of isNew() ? ['b', 'a'] : ['a', 'b']) await step(name, () => null);
      await sleep('approval', HOUR);
    });
    expect(log).not.toContain('warning');
  });
});
