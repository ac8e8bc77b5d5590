/** Code for the lint rules, which both linters check. A sample is a whole module, with the rules that must report it. */
import { blocksByHeading, textOf } from '../support/docs.ts';

export interface Sample {
  readonly title: string;
  readonly code: string;
  readonly rules: readonly string[];
  readonly isTypeScript: boolean;
}

const inHandler = (body) =>
  `import { MAILS, BY_ID } from './lists.js';
  defineWorkflow('work', { ...options, values: 'json' }).handle(async (task, { step, sleep, call, receive, signal, now, uuid, continueAsNew, commit, undoAll }) => { const { payload, attempt } = task; ${body}\n});`;

const modules = (rules, codes, isTypeScript = false): Sample[] =>
  codes.map((code) => ({ title: code, code, rules, isTypeScript }));

/** Bodies of a handler that the rule reports once, and bodies that no rule reports. */
const bodies = (rule, wrong, right): Sample[] =>
  [...modules([rule], wrong), ...modules([], right)].map((sample) => ({
    ...sample,
    code: inHandler(sample.code),
  }));

/** The options of `inHandler` might switch the cleanup off. */
const cancellableBodies: typeof bodies = (...lists) =>
  bodies(...lists).map((sample) => ({ ...sample, code: sample.code.replace('...options, ', '') }));

export const page = blocksByHeading(textOf('docs/reference/eslint.md'), 'js');

const documented = [...page]
  .filter(([heading]) => /^[a-z-]+$/.test(heading))
  .flatMap(([rule, [block]]) => {
    const [wrong, right] = block.split('// Right');
    return bodies(rule, [wrong], [right]);
  });

const lose = (step = 'step') => `let x; await ${step}('a', () => { x = 1 }); return x`;
const handler = `async (_, { step }) => { ${lose()} }`;

const seen = [
  `defineWorkflow('order').handle(${handler}, { onFailure })`,
  `defineWorkflow('order').handle(run, { onFailure: ${handler} })`,
  `import { cart } from './cart.js'; cart.handle({ onFailure: ${handler} })`,
  `const order = defineWorkflow('order'); order.handle(${handler})`,
  `const order = defineWorkflow('order'); order.handle(${handler})`,
  `import { defineWorkflow as define } from 'conclave'; define('order').handle(${handler})`,
  `c.defineWorkflow('order').handle(traced('order', retrying(${handler})))`,
  `import { order } from './types.js'; order.handle(${handler})`,
  `import * as types from './types.js'; types.order.handle(run); async function run(_, c) { ${lose('c.step')} }`,
  `const make = (db) => { return ${handler} }; defineWorkflow('order').handle(make(db))`,
  `defineWorkflow('order').handle(async (_, c) => { const { step: s } = c; ${lose('s')} })`,
  `defineWorkflow('order').handle(async (_, { sleep, ...rest }) => { ${lose('rest.step')} })`,
  `joinFleet({ tasks: { order: ${handler} } })`,
  `joinFleet({ tasks: [{ type: 'order', handler: ${handler} }] })`,
  `const order = ${handler}; export const tasks = { order }`,
  `defineActor('cart', { methods: { async pay({ step }) { ${lose()} } } })`,
  `declareActor('cart', { methods: { pay: {} } }).handle({ async pay(c) { ${lose('c.step')} } })`,
  `import { cart } from './cart.js'; cart.handle({ pay: (c) => c.step('a', () => { c.state.isPaid = true }) })`,
  `const methods = { pay: async (c) => { ${lose('c.step')} } }; defineActor('cart', { methods })`,
  `defineActor('cart', { methods: { pay: ({ state, step }) => step('a', () => { state.isPaid = true }) } })`,
  `async function pay(order, s) { ${lose('s')} } defineWorkflow('order').handle((task, { step }) => pay(task, step))`,
  `const pay = async (c) => { ${lose('c.step')} }; const run = (c) => pay(c); defineWorkflow('order').handle((_, c) => run(c))`,
  `async function pay({ step }) { ${lose()} } defineWorkflow('order').handle((task, { step }) => pay({ task, step }))`,
  `async function pay(step) { ${lose()} } for (const type of types) joinFleet({ tasks: { a: (_, c) => pay(c.step), b: (_, c) => pay(c.step) } })`,
  `import { DoNotRetry } from 'conclave'; export async function pay(step) { ${lose()} }`,
  `import 'conclave'; export default async function (task, { step }) { ${lose()} }`,
  `import 'conclave'; export class Shop { async pay(order, context) { ${lose('context.step')} } }`,
  `/** @param {import('conclave').TaskContext} ctx */ export async function pay(ctx) { ${lose('ctx.step')} }`,
  `export async function pay(step) { let x; await step('a', ({ key }) => { x = key }); return x }`,
  `export const pay = traced(async ({ step }) => { let x; await step('a', () => { x = 1 }, { retries: 3 }); return x })`,
];

const seenInTypeScript = [
  `import type { TaskContext } from 'conclave'; export const pay = traced(async (c: TaskContext) => { ${lose('c.step')} })`,
  `import type { TaskContext } from 'conclave'; export async function pay(run: TaskContext['step']) { ${lose('run')} }`,
  `defineWorkflow<Order>('order').handle((async (_, c) => { const x = {} as Order; await (c as Full).step!<void>('a', () => { x!.isPaid = true }); return x }) satisfies Handler)`,
];

const foreign = [
  `import { step } from 'allure-js-commons'; export async function login() { ${lose()} }`,
  `test('login', async ({ step }) => { ${lose()} })`,
  `test('login', async () => { ${lose('test.step')} })`,
  `Deno.test('login', async (context) => { ${lose('context.step')} })`,
  `test('login', login); async function login({ step }) { ${lose()} }`,
  `async function login(step) { ${lose()} } test('login', ({ step }) => login(step))`,
  `const wizard = new Wizard(); wizard.handle(${handler})`,
  `function step(name, fn) { return fn() } export async function run() { ${lose()} }`,
  `import { router } from './router.js'; router.handle((request, response) => { if (Math.random() < 0.5) response.send('a') })`,
  `wizard.run(({ step }) => { let x; step('press', ({ key }) => { x = key }); return x })`,
  inHandler(lose('wizard.step')),
  inHandler(`await wizard.run(async (step) => { ${lose()} })`),
];

const recognition = [
  ...modules(['no-lost-assignment'], seen),
  ...modules(['no-lost-assignment'], seenInTypeScript, true),
  ...modules([], [...foreign, ...foreign.map((code) => `import 'conclave'; ${code}`)]),
  ...modules(
    [],
    [
      `export const Story = { play: async ({ step }) => { ${lose()} } }`,
      `export async function login(step) { ${lose()} }`,
      `let calls = 0; defineWorkflow('a').handle(async (_, { step }) => { await step('a', () => { calls += 1 }); return calls })`,
      `const a = b, b = a; defineWorkflow('a').handle(a)`,
    ],
  ),
];

const debit = `await step('debit', () => c.query(sql));`;

const hold = 'await step("hold", a, { undo: () => release() })';

export const samples: readonly Sample[] = [
  ...documented,
  ...recognition,
  ...bodies(
    'no-undeclared-effect',
    [
      `${hold}; await call("pack", t); await commit()`,
      `${hold}; if (payload) return 1; await commit()`,
      `${hold}; await step("mail", m, { undo: false })`,
      `${hold}; return continueAsNew(1)`,
      `await commit(); ${hold}; await sleep("s", 5)`,
      'await Promise.all(payload.map((id) => step(id, a, { undo }))); await step("b", b); await commit()',
      `${hold}; if (payload) { await commit(); return 1 } await step("b", b); await undoAll()`,
    ],
    [
      `await step("load", a); ${hold}; await step("ship", b, { commits: true }); await step("mail", m); return 1`,
      `${hold}; if (payload) return undoAll(); return step("ship", b, { commits: true })`,
      `${hold}; await undoAll(); await step("sorry", m)`,
      `${hold}; await step("b", b, options)`,
      `${hold}; await step("b", () => step("inner", c), { commits: true })`,
      `${hold}; await finish({ step }); return 1`,
      `const finish = () => commit(); ${hold}; await finish(); return 1`,
      `try { ${hold} } catch (error) { if (error.status !== 402) throw error; return 'declined' } await commit()`,
      `if (payload) { ${hold}; await commit() } else await step("b", b)`,
      `${hold}; throw new DoNotRetry("no")`,
      `${hold}; await step("b", b, { undo: false }).catch(log); await step("c", c, { commits: true })`,
    ],
  ),
  ...modules([], [`defineActor('a', { methods: { async m({ step }) { ${hold}; await step("b", b) } } })`]),
  ...cancellableBodies(
    'no-skipped-cleanup',
    [
      'try { await step("a", a) } catch (error) { await step("x", x); await step("y", y); throw error }',
      'try { await step("a", a) } catch (error) { for (const id of payload) await step(`x${id}`, x); throw error }',
      'try { await step("a", a) } finally { if (payload) await call("x", x) }',
    ],
    [
      'try { await step("a", a) } catch (error) { await step("x", x); await step("y", y, { cancellable: false }); throw error }',
      'try { await step("a", a) } catch (error) { if (payload) await step("x", x); else await step("y", y); throw error }',
      'try { await step("a", a) } finally { await step("x", x, { cancellable: false }) }',
    ],
  ),
  ...bodies(
    'no-constant-name-in-loop',
    [
      'for (const ms of payload) await step("charge", ({ key }) => pay(key)).catch(() => sleep(`p${ms}`, ms))',
      'for (const host of payload) await step("fetch", () => get(host)).catch(log)',
      'while (true) { if ((await receive("next")).isLast) break }',
      'const NAME = "poll"; for (let i = 0; i < 3; i++) await sleep(NAME, 5)',
      'await Promise.all(payload.map((id) => limit(() => call("scan", id))))',
      'const mail = (id) => step("mail", () => send(id)); for (const id of payload) await mail(id)',
      'for (;;) try { return await step("a", a) } catch { await sleep("pause", 5) }',
    ],
    [
      'for (const id of await step("load", load)) log(id)',
      'for (;;) try { await step("a", a); break } catch {}',
      'let x; while (!x) x = await step("a", a).catch(() => null)',
      'let x; for (const id of payload) x ??= await step("a", a)',
      'await pRetry(() => step("a", a))',
    ],
  ),
  ...bodies(
    'no-wait-in-step',
    [
      'await step("a", () => stamp(now()))',
      'const answer = () => receive("b"); await step("a", () => answer())',
    ],
    ['const at = now(); await step("a", () => stamp(at, Date.now(), uuid("a")))'],
  ),
  ...bodies(
    'no-timer-outside-step',
    ['globalThis.setInterval(poll, 5); await receive("a")'],
    [
      'await new Promise((resolve) => setTimeout(resolve, 5))',
      'socket.setTimeout(5); await step("a", () => new Promise((resolve) => setTimeout(resolve, 5)))',
      'const timed = (name, fn) => step(name, fn); await timed("a", () => setTimeout(5))',
      'await step("a", traced(() => setTimeout(5)))',
    ],
  ),
  ...modules(
    ['no-timer-outside-step'],
    [
      `import { setTimeout as delay } from 'node:timers/promises'; ${inHandler('await delay(5); await step("a", a)')}`,
      `const delay = (ms) => new Promise((r) => setTimeout(r, ms)); ${inHandler('await delay(5); await step("a", () => delay(5))')}`,
    ],
  ),
  ...bodies(
    'no-id-outside-step',
    [
      'const client = connect({ id: randomUUID() }); await step("a", () => client.get())',
      'await call("a", { type: "b", payload: nanoid() })',
    ],
    ['return randomUUID()', 'const id = uuid("order"); await step("a", () => hold(id))'],
  ),
  ...modules(
    ['no-id-outside-step'],
    [
      `import { v4 as newId } from 'uuid'; ${inHandler('const id = newId(); await step("a", () => hold(id))')}`,
    ],
  ),
  ...bodies(
    'no-unstable-schema',
    [
      'await receive("a", { schema: z.number().catch(Date.now) })',
      'await receive("a", { schema: z.number().min(Date.now()).default(0) })',
    ],
    [
      'await receive("a", { schema: z.number().default(Date.now) })',
      'await receive("a", { schema: v.optional(v.date(), () => new Date()) })',
      'await receive("a", { schema: z.string().default(crypto.randomUUID) })',
      'await receive("a", { schema: z.string().uuid().default(NIL) })',
      'const at = await step("a", () => Date.now()); await receive("b", { schema: z.number().min(at) })',
      'defineTask("plain", { payload: z.date().min(new Date()) })',
      'defineWorkflow("fixed", { payload: z.date().min(new Date(0)) })',
    ],
  ),
  ...modules(
    ['no-unstable-schema'],
    [
      `defineWorkflow('a', { payload: z.object({ at: z.number().max(Date.now()) }) })`,
      `const isLater = (at) => at > Date.now(); const payload = z.number().refine(isLater); defineWorkflow('a', { payload })`,
    ],
  ),
  ...bodies(
    'no-lost-assignment',
    [
      ...[
        ['let x = 0', 'x += 1'],
        ['let x', '({ id: x } = await pay())'],
        ['const x = {}', 'x.payment.status = "paid"'],
        ['const x = {}', 'x[key]++'],
        ['const x = {}', 'delete x.debt'],
        ['const x = []', 'x.push(release)'],
        ['const x = {}', 'Object.assign(x, { isPaid: true })'],
        ['const x = new Map()', 'rows.forEach((row) => x.set(row.id, row))'],
      ].map(
        ([declaration, change]) => `${declaration}; await step('pay', async () => { ${change} }); return x`,
      ),
      'let x; await step("a", () => { x = 1 }); await step("b", () => use(x))',
      'let x; await step("a", pay); return x; function pay() { x = 1 }',
      'let x = 0; const add = (n) => (x += n); await step("a", () => add(5)); return x',
      'let x = 0; const show = () => x; await step("a", () => show(x++)); return show()',
      'let x; while (!x) await step(name(), () => { x = 1 })',
      'for (const x of payload.lines) await step(x.id, () => { x.price = 5 }); return payload',
      'await step("a", () => payload.forEach((x) => x.count++)); return payload',
      'const x = payload.find(isOpen); await step("a", () => x.count++); return payload',
      'let x; const id = () => (x ??= step("new", () => add())); for (const m of ms) await step(m, () => id())',
    ],
    [
      'let x; await step("a", () => { let x; x = 1; return x }); return x',
      'let tries = 0; await step("a", () => send(tries++))',
      'let x = 0; x += await step("a", () => x + 1); return x',
      'let x = {}; x = await step("a", () => { x.paid = true; return x }); return x',
      'let db; await step("a", () => (db ??= connect()).query()); await step("b", () => (db ??= connect()).query())',
      'const db = connect(); await step("a", () => db.set("a", 1)); return db.name',
      'const queue = connect(); await step("a", async () => { await queue.push(1) }); return queue.name',
      'const queue = new Queue(); await step("a", () => queue.push(1)); return queue.name',
      'await step("a", () => { table[payload.id] = payload.name }); return payload',
      'const x = {}; await step("a", () => Object.assign({}, x)); await step("b", step); return x',
      'const sum = () => { let x = 0; const add = () => x++; add(); return x }; await step("a", sum); return sum()',
      'for (const x of payload) await step(x.id, () => { x.price = 5 })',
      'await step("a", () => { const x = { ...payload }; x.price = 5; return x }); return payload',
      'let x; const id = () => (x ??= step("new", () => 1)); await id(); await id()',
      'const x = load(); check(x); await step("a", () => { x.isPaid = true; return save(x) })',
      'const x = []; await step("a", () => { x.push(1) }); await step("b", () => { x.push(2) })',
    ],
  ),
  ...bodies(
    'no-late-read',
    [
      'let x = 0; await pMap(payload, async (id) => { x += 1; await step(id, () => bill(id, x)) })',
      'let x = 0; const one = async (id) => { x++; await step(id, () => bill(x)) }; await Promise.all(payload.map(one))',
      'let x = []; for (const id of payload) { x.push(id); all.push(step(id, () => mail(x))); x = [] }',
      'let x = 0; for (const id of payload) { x++; all.push(step(id, () => bill(x))) } await Promise.all(all)',
      'const x = { tier: 1 }; const sent = step("a", () => mail(x)); x.tier = 2; await sent',
    ],
    [
      'let x = 0; for (const id of payload) { x++; await step(id, () => bill(x)) }',
      'let x = 0; await Promise.all(payload.map((id) => { const no = x++; return step(id, () => bill(no)) }))',
      'for (let x = 0; x < 3; x++) all.push(step(`a${x}`, () => bill(x))); await Promise.all(all)',
      'let x = 0; const one = (id) => { x++; return step(id, () => bill(x)) }; await one("a"); await one("b")',
      'let x = 0; const billed = step("a", () => bill(x)); x = await billed',
      'let x = 0; x++; const billed = step("a", () => bill(x)); await billed; x++',
      'payload.map((id) => { let x = 1; x++; return step(id, () => bill(x)) })',
      'const x = load(); const sent = step("a", () => mail(x.id)); x.tier = 2; await sent',
      'let x = 0, sent; if (payload) sent = step("a", () => mail(x)); else x = 1; await sent',
    ],
  ),
  ...bodies(
    'no-unstable-value',
    [
      'const id = `order-${crypto.randomUUID().slice(0, 8)}`; await step("hold", () => hold(id))',
      'if (Math.random() < 0.5) await step("a", () => a())',
      'const end = Date.now() + 5; await sleep("a", 1); while (payload.at < end) await step(name(), b)',
      'if (DateTime.utc() > payload.due) return; await step("a", () => a())',
      'for (const id of payload) { await step(id, a); if (Date.now() > payload.due) break }',
      'const began = Date.now(); await sleep("a", 1); await step("b", () => bill(began))',
      'await step("a", async () => { const id = randomUUID(); await step("b", () => add(id)); return id })',
      'await step(`mail-${new Date().getDay()}`, () => mail())',
      'const rows = payload.map((row) => ({ row, id: nanoid() })); await step("a", () => add(rows))',
    ],
    [
      'await step("a", () => hold(crypto.randomUUID()))',
      'const id = () => crypto.randomUUID(); await step("a", () => hold(id()))',
      'const ms = payload.at - Date.now(); await sleep("a", ms > 0 ? ms : Math.random())',
      'await call("a", { type: "b", payload: Date.now() })',
      'const began = Date.now(); await step("a", () => a()); if (Date.now() - began > 9) log("slow"); await step("b", b)',
      'await step("a", () => a()); if (Date.now() > payload.due) return "late"',
      'const at = new Date(); await step("a", () => save(at))',
      'const trace = randomUUID(); await step("a", () => console.log(trace))',
      'if (DateTime.utc(2030, 1) > payload.due) await step("a", () => a())',
      'await step("a", async () => { const id = await step("b", () => randomUUID()); await step("c", () => add(id)) })',
      'await step("a", async () => { const at = Date.now(); await step("b", () => b()); if (Date.now() > at) log() })',
      'const at = await step("a", () => Date.now()); if (at > 1) await step("b", () => add(at))',
      'if (new Date(payload.at) < payload.end) await step("a", () => a())',
    ],
  ),
  ...bodies(
    'no-plain-timer',
    [
      'await step("a", a, { signal: AbortSignal.timeout(5) })',
      'await pTimeout(step("a", () => a()), { milliseconds: 5 })',
      'const limit = AbortSignal.any([signal, AbortSignal.timeout(5)]); await sleep("a", 9, { signal: limit })',
    ],
    [
      'await sleep("a", 9); await step("b", () => get({ signal: AbortSignal.timeout(5) }))',
      'await step("a", () => pTimeout(a(), { milliseconds: 5 }))',
      'await pTimeout(connect(), { milliseconds: 5 }); await step("a", a)',
    ],
  ),
  ...bodies(
    'no-shared-step-name',
    [
      'for (const card of payload) try { await step("charge", ({ key }) => pay(card, key)); break } catch {}',
      'payload.map((card) => { return step("charge", ({ key }) => pay(card, key)) })',
    ],
    [
      'for (const who of payload) if (who.isFirst) await step("pay", ({ key }) => pay(who, key))',
      'for (const who of payload) return step("pay", ({ key }) => pay(who, key))',
      'for (const month of payload) await step(month, () => step("charge", ({ key }) => pay(month, key)))',
    ],
  ),
  ...bodies(
    'no-positional-step-name',
    [
      'for (let i = 0; i < MAILS.length; i++) await step("mail-" + i, () => send(MAILS[i]))',
      'for (let i = 0; i < MAILS.length; i++) { const m = MAILS[i]; await step(`m${i}`, () => send(m)) }',
      'const list = ["a", "b"]; list.map((mail, i) => step(`mail-${i}`, () => send(mail)))',
      'await pMap(MAILS.early, ({ text }, index) => step(`mail-${index}`, () => send(text)))',
    ],
    [
      'for (const [i, mail] of payload.entries()) await step(`mail-${i}`, () => send(mail))',
      'const all = await step("load", load); all.map((mail, i) => step(`mail-${i}`, () => send(mail)))',
      'const all = ["a"]; all.push(payload); all.map((mail, i) => step(`mail-${i}`, () => send(mail)))',
      'for (const [i, mail] of MAILS.entries()) await step(`mail-${i}-${mail}`, () => send(mail))',
      'for (const [id, mail] of BY_ID.entries()) await step(`mail-${id}`, () => send(mail))',
      'for (const [i, ms] of MAILS.entries()) { await sleep(`p${i}`, ms); await step(`try-${i}`, () => pay()) }',
    ],
  ),
  ...bodies(
    'no-step-in-transaction',
    [
      `await step('t', () => prisma.$transaction(async (c) => { ${debit} }))`,
      `await withTransaction(pool, async (c) => { ${debit} })`,
      `await db.transaction().execute(async (c) => { ${debit} })`,
      `const c = await knex.transaction(); ${debit} await c.commit()`,
      `const c = await pool.connect(); await c.query('BEGIN'); ${debit} await c.query('COMMIT')`,
      `await db.tx((c) => step('debit', () => c.one('insert into moves default values returning id')))`,
      `await db.transaction((transaction) => step('debit', () => Move.create(row, { transaction })))`,
    ],
    [
      `await db.transaction(async (c) => c.add(await step('pay', async () => payments.create(await c.priceOf('tea')))))`,
      `await db.transaction(async (c) => { await step('mail', async () => mail(await c.count())) })`,
      `await db.transaction(async (c) => { await step('pay', () => payments.create()); await c.insert(row) })`,
      `await forEachTransaction(async (c) => { ${debit} })`,
      `const c = await bank.transaction(payload); ${debit}`,
      `const c = await pool.connect(); await c.query('begin'); await c.query('commit'); ${debit}`,
    ],
  ),
  ...bodies(
    'no-resource-across-wait',
    ['try { await call("a", child) } finally { await lock?.unlock() }'],
    [],
  ),
  ...bodies(
    'no-resource-across-wait',
    [
      'const rest = () => sleep("a", 1); try { await rest() } finally { lock.release() }',
      'using lock = take(); await sleep("a", 1)',
      'await using db = await open(); await Promise.all(payload.map((id) => receive(id)))',
      'const rest = () => sleep("a", 1); using lock = take(); await rest()',
      'for (using file of files) await receive(file.name)',
    ],
    [
      'await sleep("a", 1); using lock = take(); await step("b", work)',
      '{ using lock = take(); await step("b", work) } await sleep("a", 1)',
      'await step("b", async () => { await using db = await open() }); await sleep("a", 1)',
      'using lock = take(await receive("a"))',
      'let rest; { using lock = take(); rest = () => sleep("a", 1) } await rest()',
      'try { await step("a", work) } finally { c.release() } await sleep("b", 1)',
      'try { await sleep("b", 1) } finally { await step("a", () => c.release()) }',
      'signal.addEventListener("abort", free); try { await sleep("b", 1) } finally { c.release() }',
    ],
  ),
  ...bodies('no-unstable-value', ['await step(`day-${Temporal.Now.plainDateISO()}`, work)'], []),
  ...bodies(
    'no-unstable-value',
    [
      'await step(`day-${Temporal.Now.plainDateISO("UTC")}`, work)',
      'if (Temporal.Instant.compare(Temporal.Now.instant(), payload.ends) < 0) await step("a", work)',
      'if (payload.ends.since(globalThis.Temporal.Now.instant()).sign > 0) await step("a", work)',
    ],
    [
      'const day = await step("day", () => Temporal.Now.plainDateISO("UTC")); await step(`a-${day}`, work)',
      'if (Temporal.Instant.compare(payload.starts, payload.ends) < 0) await step("a", work)',
    ],
  ),
  ...bodies(
    'no-unstable-schema',
    ['await receive("a", { schema: z.any().catch(Temporal.Now.instant) })'],
    [],
  ),
  ...bodies(
    'no-attempt-comparison',
    ['await receive("a"); if (attempt >= 3) return'],
    [
      'await step("a", () => a()); if (attempt > 1) log("again")',
      'if (attempt > 1) log("replay"); await sleep("a", 1)',
    ],
  ),
  ...bodies(
    'no-step-in-for-each',
    ['payload.forEach(async (id) => { await step(id, a); await sleep(id, 1) })'],
    [
      'payload.forEach((id) => all.push(step(id, a)))',
      'await stream.forEach(async (id) => { await step(id, a) })',
    ],
  ),
  ...bodies(
    'no-unused-continuation',
    ['await step("a", a); continueAsNew(1); return "done"'],
    ['const next = continueAsNew(1); await step("a", a); return payload ? next : "done"'],
  ),
  ...bodies(
    'no-impossible-test',
    [
      'return (await step("a", a)) instanceof Date',
      'await call("a", child).catch((error) => error.cause.code === 402)',
      'try { await call("a", child) } catch (error) { if (error.cause?.code !== 402) throw error }',
    ],
    [
      'const x = await step("a", a, { schema }); return x === undefined || x instanceof Date',
      'const x = await step("a", a, options); return x === undefined',
      'const x = await step("a", a); return x === undefined || x === null || x instanceof RangeError',
      'const { x } = await step("a", a); return x === undefined',
      'let x; if (payload) x = await step("a", a); return x === undefined',
      'try { await call("a", child); await step("b", b) } catch (error) { return error.cause.code === 402 }',
    ],
  ),
  ...modules(
    ['no-swallowed-cancellation'],
    [
      `defineWorkflow('a', { version: 2 }).handle(async (_, { step }) => { try { await step('a', a) } catch { await step('b', b) } await step('c', c) })`,
      `defineWorkflow('a').handle(async (_, c) => { await c.sleep('a', 1).catch(() => null); await c.call('b', b) })`,
      `const tryIt = async (c) => { try { await c.step('a', a) } catch { return null } }; defineWorkflow('a').handle(async (_, c) => { await tryIt(c); await c.step('b', b) })`,
    ],
  ),
  ...modules(
    ['no-replaced-signal'],
    [`defineWorkflow('a').handle((_, c) => c.sleep('a', 1).finally(() => report(c.signal.aborted)))`],
  ),
  ...modules(
    [],
    [
      `defineWorkflow('a', { cleanup: false }).handle(async (_, c) => { await c.step('a', a).catch(() => c.signal.aborted); await c.step('b', b) })`,
      `defineWorkflow('a').handle((_, { step }) => step('a', a).catch(() => step('b', b)))`,
      `defineWorkflow('a').handle(async (_, { step }) => { try { await step('a', a) } catch { await step('b', b); return 1 } await step('c', c) })`,
      `defineWorkflow('a').handle(async (_, { step }) => { try { await step('a', a) } catch (error) { if (!isBusy(error)) throw error } await step('c', c) })`,
      `defineWorkflow('a').handle(async (_, { step }) => { try { await step('a', a) } catch (error) { await step('b', b).catch(() => null); await step('c', c, { cancellable: false }); throw error } })`,
      `defineWorkflow('a').handle(async (_, { step }) => { await step('a', a, { cancellable: false }).catch(() => null); await step('b', b) })`,
      `defineWorkflow('a').handle(async (_, { step }) => { for (const id of ids) await step(\`a-\${id}\`, a).catch(() => null) })`,
      `defineWorkflow('a').handle((_, { step }) => step('a', () => a().catch(() => step('b', b))))`,
      `defineActor('a', { methods: { async pay({ step }) { await step('a', a).catch(() => null); await step('b', b) } } })`,
      `defineTask('a').handle((_, context) => context.signal.aborted)`,
      `defineWorkflow('a', {}).handle(async (_, { step }) => (await step('a', a)) instanceof Date)`,
      `defineWorkflow('a').handle(async (_, { step }) => (await step('a', a)) === undefined)`,
      `import { order } from './types.js'; order.handle(async (_, { step }) => (await step('a', a)) === undefined)`,
      `defineWorkflow('a', { cleanupMs: 1 }).handle((_, c) => c.step('a', () => c.signal.aborted))`,
      `defineWorkflow('a', { cleanupMs: 1 }).handle((_, c) => { const { signal } = c; return [signal.aborted, c.signal.aborted] })`,
    ],
  ),
];
