/** What `conclave agent` takes from a module besides its tasks. */
import { expect, test } from 'vitest';
import { optionsOfModule } from '../../../src/cli/agent/module-options.ts';

const [a, b] = [() => 'a', () => 'b'];
const code = {
  around: [a],
  onLog: a,
  carried: a,
  openTelemetry: {},
  inspect: a,
  log: console,
  authenticator: a,
  connection: { isClosed: a },
  connect: a,
  vote: a,
};

test.each([
  ['options that are code', { agentOptions: { ...code, id: undefined } }, code],
  [
    'exports that agentOptions repeats',
    { onLog: a, vote: a, agentOptions: { onLog: a, vote: a } },
    { onLog: a, vote: a },
  ],
])('takes %s', (_, module, options) => {
  expect(optionsOfModule((name) => module[name])).toEqual(options);
});

test.each([
  ['other keys', { agentOptions: { slots: 4, arround: [a], onLog: a } }, ['.slots', '.arround']],
  ['hooks beside agentOptions', { around: [a], onLog: a, log: {} }, ['.around', '.onLog']],
  ['two vote functions', { vote: a, agentOptions: { vote: b } }, ['.vote']],
  [
    'handlers in both places',
    { tasks: [], agentOptions: { vote: a, whileLeading: b } },
    ['.vote', '.whileLeading'],
  ],
  ['a function', { agentOptions: a }, ['']],
  ['a promise', { agentOptions: Promise.resolve(code) }, ['']],
])('refuses %s', (_, module, paths) => {
  const fields = paths.map((path) => expect.objectContaining({ field: `agentOptions${path}` }));
  expect(() => optionsOfModule((name) => module[name])).toThrow(
    expect.objectContaining({ code: 'INVALID', fields }),
  );
});
