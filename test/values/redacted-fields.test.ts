/** A field that a stored error has lost to redaction never reaches an effect unnoticed. */
import { inspect } from 'node:util';
import pino from 'pino';
import { expect, test } from 'vitest';
import { defineTask, defineWorkflow } from '../../src/index.ts';
import { simulateFleet } from '../../src/simulation/index.ts';

const failure = () =>
  Object.assign(new Error('confirm at https://pay.example/?id=1'), {
    apiKey: 'private',
    body: { intent: { id: 'pi_1', client_secret: 'private' }, cookies: ['private'] },
    link: 'https://pay.example/?client_secret=private',
    response: new Response(null, { headers: { location: 'https://pay.example/?access_token=private' } }),
  });
const fail = () => Promise.reject(failure());
const child = defineTask('child');
const caught = (promise) => promise.catch((error: unknown) => error);
const sources = {
  step: ({ step }) => caught(step('charge', fail, { retries: 0 })),
  result: async ({ step }) => (await step('charge', () => ({ error: failure() }))).error,
  child: async ({ call }) => (await caught(call('charge', child.task(null, { maxRetries: 0 })))).cause,
  settled: async ({ call }) =>
    (await call('charge', child.task(null, { maxRetries: 0 }), { settled: true })).error,
};

/** `react` gets the restored error. */
async function run(react, source = sources.step, options = {}) {
  const [effects, warnings] = [[], []];
  const log = { debug() {}, info() {}, warn: (_, text) => warnings.push(text), error() {} };
  const type = defineWorkflow('renew', options);
  const handler = type.handle(async (_, steps) => {
    const error = await source(steps);
    await steps.sleep('replay', 3_600_000);
    return react(error, steps, effects);
  });
  const sim = simulateFleet({ seed: 1 });
  const { fleet } = await sim.joinFleet({ id: 'ada', log, tasks: [handler, child.handle(fail)] });
  const { id } = await fleet.submit(type, null);
  await sim.pass(7_200_000);
  return {
    ...(await fleet.task(id)),
    effects,
    warnings: warnings.filter((each) => /is redacted/.test(each)),
  };
}

const mailing =
  (read, use) =>
  async (error, { step }, effects) => {
    const field = read(error);
    await step('mail', () => effects.push(use(field))).catch(() =>
      step('close', () => effects.push('close')),
    );
  };
const secretOf = (error) => error.body.intent.client_secret;

test.each([
  ['step', secretOf, (secret) => `#${secret}`],
  ['step', secretOf, (client_secret) => JSON.stringify({ client_secret })],
  ['step', (error) => error.apiKey, (key) => key.trim()],
  ['step', (error) => error.link, (link) => new URL(link)],
  ['step', (error) => error.body.cookies, (cookies) => cookies.join()],
  ['step', (error) => error.response.headers.get('location'), String],
  ['result', secretOf, encodeURIComponent],
  ['child', secretOf, (secret) => Buffer.from(secret)],
  ['settled', secretOf, (secret) => '#' + secret],
])('its use inside a step fails the task past any catch (%s, %#)', async (source, read, use) => {
  const { status, error, effects } = await run(mailing(read, use), sources[source]);
  expect([status, error.code, effects]).toEqual(['failed', 'INVALID', []]);
  expect(error.message).toMatch(/^step mail uses the field .* of (step|call) charge, which is redacted/);
});

test('also if the step itself catches the refusal', async () => {
  const use = (secret) => caught(Promise.try(() => `${secret}`));
  const react = (error, { step }) => step('mail', () => use(secretOf(error)).then(() => null));
  expect((await run(react)).status).toBe('failed');
});

test.each([{}, { values: 'json' }])(
  'its use outside steps warns, and gives the text (%j)',
  async (options) => {
    const react = (error) => [`#${secretOf(error)}`, secretOf(error), error.body.intent];
    const { result, warnings } = await run(react, sources.step, options);
    expect(result).toEqual(['#[redacted]', '[redacted]', { id: 'pi_1', client_secret: '[redacted]' }]);
    expect(warnings).toEqual([expect.stringContaining('body.intent.client_secret')]);
  },
);

test('logging the error is safe, and an error that is stored again keeps its fields', async () => {
  const { status, effects, warnings, result } = await run(async (error, { step }, lines) => {
    const logger = pino({}, { write: (line) => lines.push(line) });
    const kept = await step('log', () => {
      logger.error({ err: error }, error.message);
      lines.push(inspect(error, { depth: 9 }), JSON.stringify(error), JSON.stringify({ ...error }));
      return error;
    });
    return [inspect(kept.apiKey), inspect(secretOf(kept)), kept.body.intent.id];
  });
  expect([status, warnings, result]).toEqual(['completed', [], ['[redacted]', '[redacted]', 'pi_1']]);
  expect(effects.map((line) => line.includes('pi_1'))).toEqual([true, true, true, true]);
});
