/**
 * The strict rule on the cases of `strict-histories.json`, which `test/python/test_check.py` runs too. The program `before` makes a history
 * up to its `wait`. The program `after` is checked, and then deployed: it diverges at the record `expected`, or completes with `effects`.
 * A program lists operations, and a list within it has parallel branches.
 */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { defineWorkflow } from '../../src/index.ts';
import { deployedFleet } from '../simulation/support/deployed-fleet.ts';
import { MINUTE } from '../simulation/support/workflow-stage.ts';

const cases = JSON.parse(readFileSync(new URL('strict-histories.json', import.meta.url), 'utf8'));
const echo = defineWorkflow('echo').handle(() => null);

async function run(program, context, effects) {
  const fail = () => Promise.reject(new Error('broken'));
  const operations = {
    step: (name) => context.step(name, () => effects.push(name)),
    once: (name) => context.step(name, () => effects.push(name), { atMostOnce: true }),
    fail: (name) => context.step(name, () => (effects.push(name), fail()), { retries: 0 }).catch(() => null),
    sleep: (name) => context.sleep(name, 0),
    call: (name) => context.call(name, { type: 'echo' }),
    start: (name) => context.start(name, { type: 'echo' }),
    send: (name, to) => context.send(name, { type: 'echo', name: to, orStart: 1 }, 'hello'),
    save: (name) => context.save(name, 1),
    wait: () => context.receive('go'),
    throw: fail,
  };
  for (const each of program) {
    if (Array.isArray(each)) await Promise.all(each.map((branch) => run(branch, context, effects)));
    else await operations[each.split(' ')[0]](...each.split(' ').slice(1));
  }
}

test.each(cases)('$name: $verdict', async ({ before, after, changed, verdict, expected, effects = [] }) => {
  const { fleet, deploy, pass } = await deployedFleet();
  const old = await deploy('old', [
    echo,
    defineWorkflow('order').handle((_, context) => run(before, context, [])),
  ]);
  const task = await fleet.submit({ type: 'order' });
  await pass(MINUTE);
  await old.leave();
  const seen = [];
  const handler = defineWorkflow('order', { changed }).handle((_, context) => run(after, context, seen));
  const { groups } = await fleet.check(handler);
  expect(groups.map((each) => [each.verdict, each.expected?.name])).toEqual([[verdict, expected]]);
  await deploy('new', [echo, handler]);
  await task.send('go');
  await pass(MINUTE);
  const { status, diverged } = await fleet.task(task.id);
  expect([diverged?.expected.name ?? status, seen]).toEqual([expected ?? 'completed', effects]);
});
