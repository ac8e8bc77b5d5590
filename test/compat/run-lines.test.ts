/** Where 0.2.0 read a `--run` line or `CONCLAVE_AGENT_RUN` differently, the agent warns at its start. */
import { parseCommandString } from 'execa';
import fc from 'fast-check';
import { isDeepStrictEqual } from 'node:util';
import { expect, test } from 'vitest';
import { lineWarning, variableWarning } from '../../src/cli/agent/earlier-readings.ts';
import { programs } from '../../src/cli/config/shapes.ts';
import { parsedOrThrow } from '../../src/domain/base/parsed.ts';
import { parseCommandLine } from '../../src/lib/parse/command-line.ts';
import { startConclave } from '../support/command.ts';
import { withServer } from '../support/nats-server.ts';

const server = withServer();

test.each([
  [String.raw`./show.sh \d+`, true],
  ['./show.sh {"depth":2}', true],
  ['echo "hello world"', true],
  [`sh -c 'a b'`, false],
  [`/bin/bash -ec "a | b" name`, false],
  [String.raw`./show.sh a\ b  --fast`, false],
])('the line %s gives a warning: %s', (line, warns) => {
  const warning = lineWarning(line, parsedOrThrow('run', parseCommandLine(line)));
  expect(warning !== null).toBe(warns);
});

test('a line gives a warning exactly if the parser of 0.2.0 splits it differently', () => {
  const characters = fc.constantFrom('a', 'b', ' ', ' ', '\t', '\\', '"', "'", '$', '#');
  const property = fc.property(fc.string({ unit: characters }), (args) => {
    const line = `./show ${args}`;
    const today = parseCommandLine(line);
    if (!today.ok) return;
    const isSame = isDeepStrictEqual(today.value, parseCommandString(line));
    expect(lineWarning(line, today.value) === null).toBe(isSame);
  });
  fc.assert(property, { numRuns: 2_000 });
});

test.each([
  ['a=node x.js --mode=fast,b=node y.js', false],
  ['a=./a, *=./b', false],
  ['a=./a --ports 80,443', false],
  ['a=./a --opt x=1,y=2', true],
  ['a=./a "x=y,z=w"', true],
  ['a=./a\nb=./b', true],
])('the variable %j gives a warning: %s', (text, warns) => {
  expect(variableWarning(text, programs.parse('run')(text)) !== null).toBe(warns);
});

test('the agent logs both warnings, also with --json', async () => {
  const env = { CONCLAVE_AGENT_RUN: String.raw`a=echo \d x=1,y=2` };
  const agent = startConclave(['agent', '--id', 'a', '--json', '--servers', server().url], { env });
  await agent.line(/joined/);
  await expect.poll(() => agent.said()).toMatch(/CONCLAVE_AGENT_RUN names programs for a;[^]*argument 1 of/);
});
