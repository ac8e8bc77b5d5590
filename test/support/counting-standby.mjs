/**
 * An agent that sends a message when it has warmed up. On the next message it replies with the number of functions that it has called
 * since then, and of those that were new. Then it leaves.
 */
import { Session } from 'node:inspector/promises';
import timers from 'node:timers';

const session = new Session();
session.connect();
await session.post('Profiler.enable');
await session.post('Profiler.startPreciseCoverage', { callCount: true });

async function calledFunctions() {
  const { result } = await session.post('Profiler.takePreciseCoverage');
  return result
    .filter(({ url }) => /\/src\/(domain|runtime|wire)\//.test(url))
    .flatMap(({ url, functions }) =>
      functions
        .filter(({ ranges }) => ranges[0].count > 0)
        .map(({ ranges }) => `${url}:${ranges[0].startOffset}`),
    );
}

// The warm-up has finished when a long pause follows a short one.
const pauses = [];
const warmedUp = new Promise((resolve) => {
  timers.setTimeout = (run, ms, ...rest) => {
    const timer = setTimeout(() => run(...rest), ms);
    if (!new Error().stack.includes('warm-up.ts')) return timer;
    if (ms > pauses.at(-1)?.ms) resolve();
    pauses.push({ ms, timer });
    return timer;
  };
});

const { joinFleet } = await import('../../src/index.ts');
const calls = [];
const note = (_, text) => void calls.push(text);
const agent = await joinFleet({
  ...JSON.parse(process.argv[2]),
  tasks: { task: () => note({}, 'handler') },
  whileLeading: () => note({}, 'whileLeading'),
  log: { debug: note, info: note, warn: note, error: note },
});
calls.length = 0;
await warmedUp;
const known = new Set(await calledFunctions());
process.send({ calls, holdsProcess: pauses.some(({ timer }) => timer.hasRef()) });
await new Promise((resolve) => process.once('message', resolve));
const called = await calledFunctions();
process.send({ called: called.length, firstCalled: called.filter((each) => !known.has(each)).length });
await agent.leave();
process.disconnect();
