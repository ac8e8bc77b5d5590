/** The reference's examples, which are the tests of `examples/sdk.test.ts`. */
import { readFileSync } from 'node:fs';

const text = readFileSync(new URL('../../examples/sdk.test.ts', import.meta.url), 'utf8');
const tests = text.matchAll(/^test\('([^']+)', async \(\) => \{\n([\s\S]*?)\n\}\);$/gm);
const bodies = new Map([...tests].map(([, name = '', body = '']) => [name, body.replaceAll(/^ {2}/gm, '')]));

/** The calls that must have a test there. The others need a real server, or have their examples in a guide. */
const tested = /^(joinFleet|connectFleet|define(Task|Workflow|Source)|(type|fleet|task|agent)\.\w+)$/;
const printed = new Set([
  ...['joinFleet', 'defineTask', 'type.task', 'type.handle', 'task.outcome', 'task.output'],
  ...['submit', 'submitMany', 'submitToEach', 'named', 'tasks', 'cancelMany', 'vote', 'limit', 'onEvent'].map(
    (name) => `fleet.${name}`,
  ),
]);

/** The setup code that all examples share. */
export const sharedSetup: string =
  /\/\/ What all examples go on from\.\n([\s\S]*?)\n\/\/ The end of it\./.exec(text)?.[1] ?? '';

/** The code to print for a call, if any. Throws if the call lacks its test. */
export function exampleOf(call: string): string | undefined {
  if (tested.test(call) && !bodies.has(call)) throw new Error(`${call} has no test in examples/sdk.test.ts`);
  return printed.has(call) ? bodies.get(call) : undefined;
}
