/** Every stored option, whatever the table holds, on its way from the request to the snapshot, the view and the key digest. */
import { describe, expect, test } from 'vitest';
import { violations } from '../../../src/domain/checks/invariants.ts';
import { restore, snapshotOf } from '../../../src/domain/fleet/snapshot.ts';
import { decideRetry } from '../../../src/domain/tasks/decide-retry.ts';
import { decideSubmit } from '../../../src/domain/tasks/decide-tasks.ts';
import { taskOptions, type Storage } from '../../../src/domain/tasks/options.ts';
import { storedOptionNames, viewNameOf } from '../../../src/domain/tasks/stored-options.ts';
import { readSubmission } from '../../../src/runtime/leader/requests/submission.ts';
import { taskView } from '../../../src/runtime/reads/views/views.ts';
import { encode } from '../../../src/wire/encoding/codec.ts';
import { digestOfValue } from '../../../src/wire/encoding/digest.ts';
import { accept, Harness } from '../support/harness.ts';
import type { ValueKind } from '../../../src/domain/tasks/option-kinds.ts';
import type { Incoming } from '../../../src/ports.ts';
import { decidePlacement } from '../../../src/domain/placement/decide-placement.ts';
import { Placement } from '../../../src/domain/placement/placement.ts';
import { expireIfDue, expiryOf } from '../../../src/domain/tasks/expiry.ts';
import { pauseUntil } from '../../../src/domain/pauses/timed-pauses.ts';

const sampleOf = (value: ValueKind) =>
  ({
    integer: () => 1,
    duration: () => 1_000,
    text: () => 'a:b=c',
    name: () => 'ada',
    names: () => ['ada'],
    tags: () => ['a b'],
    time: () => 0,
    flag: () => true,
    strings: () => ({ tenant: 'acme' }),
    fields: () => ({}),
    flagOrFields: () => true,
  })[value.kind]();

let requests = 0;
function requestOf(fleet: Harness, task: object) {
  const message = { data: encode({ type: 'scan', ...task }, 'json'), headers: {} } as Incoming;
  const read = readSubmission(message, {
    settings: fleet.settings,
    key: () => `r${requests++}`,
    proposer: () => 'a',
  });
  if (read.kind === 'bad') throw new Error(read.problem.message);
  return read.value.request;
}
const submit = (fleet: Harness, task: object) => decideSubmit(fleet, requestOf(fleet, task));

test('a plain task has the fields and the key digest that stored ledgers have', () => {
  const fleet = new Harness();
  const given = { type: 'scan', payload: null, priority: 5, requiredCapabilities: [], target: null };
  expect(requestOf(fleet, { idempotencyKey: 'k' }).tasks[0]?.digest).toBe(
    digestOfValue({
      ...given,
      maxRetries: null,
      runTimeoutMs: null,
      delayMs: null,
      idempotencyKey: 'k',
      approval: null,
    }),
  );
  const id = accept(submit(fleet, {}))[0]!;
  expect(fleet.task(id).spec).toStrictEqual({
    ...given,
    id,
    payload: 'null',
    maxRetries: 3,
    runTimeoutMs: null,
    notBefore: null,
    proposal: null,
  });
});

/** The other options that one requires. */
const required: Readonly<Record<string, object>> = {
  values: { values: 'exact' },
  replaces: { name: 'a' },
  once: { name: 'a' },
  maxDelayMs: { name: 'a', replaces: true },
};

describe.each(storedOptionNames)('%s', (name) => {
  const { value, mayDiffer = false } = taskOptions[name] as Storage & { value: ValueKind };
  const options: Record<string, unknown> = { [name]: sampleOf(value), ...required[name] };

  test('is stored, survives a snapshot and is shown', () => {
    const fleet = new Harness();
    const id = accept(submit(fleet, options))[0]!;
    const { state } = restore(snapshotOf(fleet.state, { lastHash: '' }));
    expect(state.tasks.get(id)).toMatchObject({ spec: { options }, valueBytes: fleet.task(id).valueBytes });
    expect(taskView(state.tasks.get(id)!, null)).toMatchObject({ [viewNameOf(name)]: options[name] });
    expect(violations(state)).toEqual([]);
  });

  test(mayDiffer ? 'may differ under one key' : 'may not differ under one key', () => {
    const fleet = new Harness();
    const first = submit(fleet, { ...options, idempotencyKey: 'k' });
    expect(submit(fleet, { ...options, idempotencyKey: 'k' })).toEqual(first);
    expect(submit(fleet, { ...required[name], idempotencyKey: 'k' }).kind).toBe(
      mayDiffer ? 'accepted' : 'refused',
    );
  });
});

test('placement does not assign an expired task, and goes on with the others', () => {
  const fleet = new Harness();
  fleet.join('ada', { slots: 2 });
  const ids = fleet.submitAll([{ options: { expiresMs: 1_000 } }, { type: 'other' }]);
  fleet.wait(1_000);
  const placement = new Placement(fleet.state, { loadOf: () => 0, isEligible: () => true });
  const context = Object.create(fleet) as Harness;
  context.emit = (event) => {
    fleet.emit(event);
    placement.observe(event);
  };
  decidePlacement(context, placement, () => 1);
  expect(placement.size).toBe(1);
  decidePlacement(context, placement, () => 1);
  expect(ids.map((id) => fleet.task(id))).toMatchObject([
    { attempt: 0, error: { code: 'EXPIRED' } },
    { attempt: 1 },
  ]);
});

test('a snapshot keeps the expiry of a retried task and the end of a timed pause', () => {
  const fleet = new Harness();
  const id = fleet.submit({ options: { expiresMs: 1_000 } });
  fleet.wait(5_000);
  expireIfDue(fleet, fleet.task(id));
  accept(decideRetry(fleet, id));
  pauseUntil(fleet, 'type:scan', fleet.at + 9, 'busy');
  const { state } = restore(snapshotOf(fleet.state, { lastHash: '' }));
  expect(expiryOf(state, state.tasks.get(id)!)).toBe(fleet.at + 1_000);
  expect(state.pauses.get('type:scan')?.until).toBe(fleet.at + 9);
});

test('the leader rounds the durations of a client that does not', () => {
  const { tasks } = requestOf(new Harness(), { delayMs: -1, runTimeoutMs: 1.5 });
  expect(tasks).toMatchObject([{ delayMs: null, runTimeoutMs: 2 }]);
});
