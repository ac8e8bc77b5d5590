/** A promise begins when those that the same transition has stopped have settled. */
import { expect, test } from 'vitest';
import { fromPromise, setup } from 'xstate';
import { defineMachine } from '../../src/machines/index.ts';
import { simulateFleet } from '../../src/simulation/index.ts';

const SECOND = 1_000;

/** What happens, in whole seconds since the state `creating` was left after one second. */
async function onboarding({
  createMs,
  removeMs = 2 * SECOND,
  patienceMs = 3 * SECOND,
  isTimeout = false,
  obeys = false,
  inputLength = 0,
}) {
  const sim = simulateFleet({ seed: 1 });
  const log = [];
  let leftAt = 0;
  const note = (text) => () => void log.push(`${text} ${Math.round((sim.world.now - leftAt) / SECOND)}`);
  const create = fromPromise(({ signal }) =>
    obeys
      ? new Promise((resolve) => signal.addEventListener('abort', resolve))
      : sim.sleep(createMs).then(note('created')),
  );
  const remove = fromPromise(() =>
    Promise.resolve()
      .then(note('removing'))
      .then(() => sim.sleep(removeMs)),
  );
  const machine = setup({ actors: { create, remove } }).createMachine({
    initial: 'creating',
    states: {
      creating: {
        invoke: { src: 'create' },
        exit: () => void (leftAt = sim.world.now),
        on: { callOff: 'removing' },
        after: isTimeout ? { [SECOND]: 'removing' } : {},
      },
      removing: {
        invoke: { src: 'remove', input: () => 'x'.repeat(inputLength), onDone: 'removed' },
        after: { [patienceMs]: 'stuck' },
      },
      removed: { entry: note('removed') },
      stuck: { entry: note('stuck') },
    },
  });
  const type = defineMachine('onboarding', machine);
  await sim.joinFleet({ id: 'hr', tasks: [type.handle()] });
  const task = await (await sim.connectFleet()).submit(type);
  await sim.pass(SECOND);
  if (!isTimeout) await task.send({ type: 'callOff' });
  await sim.pass(50 * SECOND);
  expect(sim.report().problems).toEqual([]);
  return log;
}

test.each([
  ['waits, and so does its timeout', { createMs: 8_000 }, ['created 7', 'removing 7', 'removed 9']],
  [
    'has no more than its timeout',
    { createMs: 8_000, removeMs: 99_000 },
    ['created 7', 'removing 7', 'stuck 10'],
  ],
  [
    'has all of a long timeout',
    { createMs: 8_000, removeMs: 99_000, patienceMs: 20_000 },
    ['created 7', 'removing 7', 'stuck 27'],
  ],
  [
    'waits with a large input',
    { createMs: 8_000, inputLength: 300_000 },
    ['created 7', 'removing 7', 'removed 9'],
  ],
  ['waits for at most ten seconds', { createMs: 99_000 }, ['removing 10', 'removed 12']],
  ['does not wait for one that obeys its signal', { createMs: 0, obeys: true }, ['removing 0', 'removed 2']],
  [
    'does not wait after a timeout',
    { createMs: 8_000, isTimeout: true },
    ['removing 0', 'removed 2', 'created 7'],
  ],
])('the promise after a stopped one %s', async (_, options, expected) => {
  expect(await onboarding(options)).toEqual(expected);
});
