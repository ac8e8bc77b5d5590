/**
 * The short paths of a plain step against the general ones. A further field sends the same input down the general path, and JSON omits it
 * if it is undefined. Comparing JSON also compares the order of keys, which is stored.
 */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { noChanges, savesOnlyPlainSteps } from '../../../src/domain/reports/changes.ts';
import { changesBytesOf, storedChanges } from '../../../src/runtime/agent/reports/stored-changes.ts';
import { bytesOfChanges, readChanges } from '../../../src/runtime/leader/requests/read-changes.ts';
import { contentTypes } from '../../../src/wire/encoding/codec.ts';
import { WaitingHarness } from '../support/waiting-harness.ts';

const steps = fc
  .tuple(
    fc.constantFrom('a', 'b', 'é'),
    fc.oneof(fc.jsonValue({ maxDepth: 2 }), fc.constant('x'.repeat(3_000))),
    fc.nat(50),
    fc.nat(500),
  )
  .map(([name, value, tookMs, afterMs]) => ({
    name,
    kind: 'step',
    value,
    tookMs,
    at: 1_750_000_000_000 + afterMs,
  }));

/** Takes each commit from the agent to the state, and returns what every stage has made of it. */
function stagesOf(commits, isShort) {
  const steered = (fields) => (isShort ? fields : { ...fields, further: undefined });
  const fleet = new WaitingHarness({ keptBytesMax: 4_000 });
  const id = fleet.running('ada');
  const message = { data: new Uint8Array(), headers: { 'Content-Type': contentTypes.columns } };
  const reports = commits.map((values) => {
    const sent = storedChanges(steered({ values: values.map(steered) }));
    const changes = steered(
      readChanges(steered(sent), id, { message, settings: fleet.settings, upload: () => null }),
    );
    expect(savesOnlyPlainSteps(changes)).toBe(isShort);
    const bytes = [
      changesBytesOf(isShort ? sent : { ...sent, answers: [] }),
      bytesOfChanges(changes, fleet.state),
    ];
    return { sent, changes, bytes, answer: fleet.save(id, changes) };
  });
  const saved = [...fleet.task(id).durable.saved.values()];
  return { reports, events: fleet.events(), task: fleet.task(id), saved, bytes: fleet.state.bytes };
}

test('a plain step is sent, measured, refused, logged and kept as on the general paths', async () => {
  const answers = new Set();
  const commits = fc.array(fc.array(steps, { minLength: 1, maxLength: 2 }), { minLength: 1, maxLength: 5 });
  await fc.assert(
    fc.property(commits, (given) => {
      const short = stagesOf(given, true);
      expect(JSON.stringify(short)).toBe(JSON.stringify(stagesOf(given, false)));
      for (const { answer } of short.reports) answers.add(answer);
    }),
  );
  expect(answers).toEqual(new Set(['recorded', 'LIMIT_REACHED']));
});

const step = { name: 'a', kind: 'step', value: '1', tookMs: 0, at: 1 };

test.each([
  ...['read', 'cancel', 'children', 'votes', 'sends', 'tags'].map((field) => [field, { [field]: [1] }]),
  ['no value', { values: [] }],
  ['a journal entry', { values: [step, { ...step, journal: { after: 0 } }] }],
  ['an upload', { values: [{ ...step, value: { hash: '' } }] }],
])('a commit with %s takes the general path', (_, more) => {
  expect(savesOnlyPlainSteps({ ...noChanges, values: [step], ...more })).toBe(false);
});
