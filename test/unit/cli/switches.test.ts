/** Options without a value that set a key of the configuration. */
import { expect, test } from 'vitest';
import { programOf } from '../../../src/cli/command-line.ts';
import { commandLineOf } from '../../../src/cli/input/shared-options.ts';

test.each([
  ['serve', '--audit', { 'http.audit': true }],
  // Its key has no default.
  ['serve', '--proxy-fold-case', { 'http.proxy.foldCase': true }],
  ['agent', '--no-electable', { 'agent.electable': false }],
  // It shares its name with an option that sets the port.
  ['up', '--no-http', {}],
])('%s %s', (name, option, expected) => {
  const command = programOf(false).commands.find((each) => each.name() === name);
  command.parseOptions([option]);
  const values = [...commandLineOf(command).values].map(([key, { value }]) => [key, value]);
  expect(Object.fromEntries(values)).toEqual(expected);
});
