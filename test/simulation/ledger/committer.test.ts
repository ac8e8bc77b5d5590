/** The contents of an entry, and what waits for its commit: ledger rule 3 in docs/internals/design.md, in a whole fleet. */
import { expect, test } from 'vitest';
import type { Entry } from '../../../src/domain/base/events.ts';
import type { Settings } from '../../../src/domain/settings/settings.ts';
import { defaultCharts } from '../../../src/runtime/node.ts';
import { encode } from '../../../src/wire/encoding/codec.ts';
import { decodeEntry } from '../../../src/wire/encoding/entry.ts';
import { subjectsOf } from '../../../src/wire/subjects.ts';
import type { ApiSubject } from '../../../src/wire/operations.ts';
import { Stage } from '../behaviours/stage.ts';

async function played(settings: Partial<Settings> = {}): Promise<Stage> {
  const stage = new Stage(defaultCharts, 1, { settings });
  stage.join({ a: { handlers: {} } });
  await stage.led('a');
  await stage.stand({ a: 'alive' });
  await stage.run(1_000);
  return stage;
}

function storedIn(stage: Stage): readonly { readonly entry: Entry; readonly bytes: number }[] {
  return stage.world.ledger(stage.fleet.name).entries.flatMap(({ data }) => {
    const entry = decodeEntry(data);
    return entry === null ? [] : [{ entry, bytes: data.length }];
  });
}

interface Asking {
  readonly ask: (operation: ApiSubject, body: object) => void;
  /** What came back, in order: `answered`, the code of a refusal, or how it failed. */
  readonly heard: readonly string[];
}

/** Sends each request to the leader once, without retries. */
function asking(stage: Stage): Asking {
  const { bus } = stage.world.host('client').ports(stage.fleet.name);
  const subjects = subjectsOf(stage.fleet.name);
  const heard: string[] = [];
  const ask = (operation: ApiSubject, body: object): void => {
    const message = { subject: subjects.api(operation), data: encode(body, 'json'), timeoutMs: 60_000 };
    bus.request(message, (outcome) => {
      const refusal = outcome.kind === 'reply' ? outcome.headers['Nats-Service-Error-Code'] : outcome.kind;
      heard.push(refusal ?? 'answered');
    });
  };
  return { ask, heard };
}

test('the events of one decision share one entry', async () => {
  const stage = await played();
  await stage.ask(stage.client.submitMany([1, 2, 3, 4, 5].map((payload) => ({ type: 'unknown', payload }))));
  const sizes = storedIn(stage).map(
    ({ entry }) => entry.events.filter(({ type }) => type === 'task.submitted').length,
  );
  expect(sizes.filter((size) => size > 0)).toEqual([5]);
  stage.over();
});

test('an entry is limited in bytes and in events', async () => {
  const limits = { payloadBytesMax: 1_000, entryBytesMax: 3_000 };
  const stage = await played(limits);
  const { ask, heard } = asking(stage);
  for (let i = 0; i < 40; i += 1) ask('submit', { type: 'small' });
  for (let i = 0; i < 20; i += 1) ask('submit', { type: 'large', payload: 'x'.repeat(900) });
  await stage.until('all were answered', () => heard.length === 60);
  expect(new Set(heard)).toEqual(new Set(['answered']));
  for (const { entry, bytes } of storedIn(stage)) {
    // The last request is not split, and a submit has two events.
    expect(entry.events.length).toBeLessThanOrEqual(limits.entryBytesMax / 200 + 2);
    expect(bytes).toBeLessThanOrEqual(limits.entryBytesMax + 1_000);
  }
  stage.over();
});

test('an entry is also limited by the number of voters in its proposals', async () => {
  const limits = { payloadBytesMax: 20_000, entryBytesMax: 60_000 };
  const stage = await played(limits);
  const { ask, heard } = asking(stage);
  const people = Array.from({ length: 150 }, (_, i) => `${'v'.repeat(55)}_${i}`);
  for (let i = 0; i < 20; i += 1) ask('propose', { type: 'policy', people });
  await stage.until('all were answered', () => heard.length === 20);
  expect(new Set(heard)).toEqual(new Set(['answered']));
  for (const { bytes } of storedIn(stage)) expect(bytes).toBeLessThanOrEqual(limits.entryBytesMax);
  stage.over();
});

test('a read shows only committed state', async () => {
  const stage = await played();
  const { ask, heard } = asking(stage);
  const ledger = stage.world.ledger(stage.fleet.name);
  ledger.holdNextAppend();
  ask('submit', { type: 'unknown' });
  await stage.run(50);
  ask('tasks', {});
  ask('status', {});
  await stage.run(200);
  expect(heard).toEqual([]);
  ledger.releaseHeld();
  await stage.until('all were answered', () => heard.length === 3);
  stage.over();
});

test('requests are refused when too many wait for the ledger', async () => {
  const stage = await played({ payloadBytesMax: 500, entryBytesMax: 500 });
  const { ask, heard } = asking(stage);
  const ledger = stage.world.ledger(stage.fleet.name);
  ledger.holdNextAppend();
  for (let i = 0; i < 300; i += 1) ask('submit', { type: 'unknown' });
  await stage.run(200);
  const refused = heard.length;
  expect(new Set(heard)).toEqual(new Set(['429']));
  expect(refused).toBeGreaterThan(20);
  ledger.releaseHeld();
  await stage.until('all were answered', () => heard.length === 300);
  expect(heard.filter((each) => each === 'answered')).toHaveLength(300 - refused);
  stage.over();
});
