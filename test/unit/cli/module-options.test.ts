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
  ['options that are code', { agentOptions: code }, code, []],
  [
    'other keys',
    { agentOptions: { slots: 4, arround: [a], id: undefined, onLog: a } },
    { onLog: a },
    ['agentOptions.slots', 'agentOptions.arround'],
  ],
  ['hooks beside agentOptions', { around: [a], onLog: a, log: {} }, {}, ['export around', 'export onLog']],
  [
    'exports that agentOptions repeats',
    { onLog: a, vote: a, agentOptions: { onLog: a, vote: a } },
    { onLog: a, vote: a },
    [],
  ],
  ['two vote functions', { vote: a, agentOptions: { vote: b } }, { vote: a }, ['agentOptions.vote']],
  [
    'the handlers of another program',
    { tasks: [], agentOptions: { vote: a, whileLeading: b } },
    { tasks: [] },
    ['agentOptions.vote', 'agentOptions.whileLeading'],
  ],
  [
    "the options of another library's agent",
    { agentOptions: { connect: { timeout: 5_000 }, log: true, connection: {}, authenticator: 'oauth' } },
    {},
    ['agentOptions.connect', 'agentOptions.log', 'agentOptions.connection', 'agentOptions.authenticator'],
  ],
  ['a function', { agentOptions: a }, {}, ['agentOptions']],
  ['a promise', { agentOptions: Promise.resolve(code) }, {}, ['agentOptions']],
])('%s', (_, module, options, ignored) => {
  const warnings = [];
  expect(
    optionsOfModule(
      (name) => module[name],
      (text) => warnings.push(text),
    ),
  ).toEqual(options);
  expect(warnings).toEqual(ignored.map((name) => expect.stringContaining(`${name} is ignored`)));
});
