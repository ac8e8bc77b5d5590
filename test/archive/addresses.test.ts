/** Every operation finds an archived run. The requests are generated from the table of operations, so a new row is covered at once. */
import { expect, test } from 'vitest';
import { watchingMisses } from '../../src/domain/base/missed-lookups.ts';
import { emptyState } from '../../src/domain/fleet/empty-state.ts';
import { noTask } from '../../src/domain/tasks/missing-task.ts';
import { requestedTask } from '../../src/domain/tasks/requested-task.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { adminCommandNames } from '../../src/wire/admin-commands.ts';
import { Id, idempotencyKey, TypeName } from '../../src/wire/messages/fields.ts';
import {
  addressesIn,
  isRead,
  operationNames,
  operationOf,
  requestSchemasOf,
  subjectOf,
} from '../../src/wire/operations.ts';
import { addressFindersOf, isIdSchema } from '../../src/wire/request-addresses.ts';
import { Type } from '../../src/wire/validation/schema.ts';
import { archiveFleet } from './support/fleet.ts';

/** Their ids are those of agents, pauses and proposals. */
const notOnTasks = new Set([...adminCommandNames, 'agent', 'proposal', 'vote']);
/** They push their results to a session. `operations.test.ts` covers them through the SDK. */
const sessions = new Set(['outcomeWaits', 'instanceWaits']);
/** The writes that leave an archived run where it is. */
const withoutRecall = new Set(['cancelMany', 'retryMany', 'sendMany', 'migrate']);
/** What a valid request needs beyond `sampleOf`. */
const extraFields = { delete: { delete: true } };

function holdsId(schema, field) {
  const parts = Object.entries(schema.properties ?? schema.anyOf ?? (schema.items ? [schema.items] : []));
  return field === 'id' || isIdSchema(schema) || parts.some(([name, part]) => holdsId(part, name));
}

/** A value with the schema's required fields, and with `id` wherever an id fits. */
function sampleOf(schema, id, field) {
  if (field === 'id' || isIdSchema(schema)) return id;
  if (schema.anyOf) return sampleOf(schema.anyOf.find(holdsId) ?? schema.anyOf[0], id);
  if (schema.items) return [sampleOf(schema.items, id)];
  if (schema.type === 'object')
    return Object.fromEntries(
      Object.entries(schema.properties ?? {})
        .filter(([name, part]) => schema.required?.includes(name) || holdsId(part, name))
        .map(([name, part]) => [name, sampleOf(part, id, name)]),
    );
  return (
    schema.const ?? schema.enum?.[0] ?? schema.minimum ?? { string: 'order', boolean: true }[schema.type] ?? 1
  );
}

test('every operation that takes the id of a task finds an archived run', async () => {
  const errors = [];
  const log = { ...silentLog, error: (_, message) => errors.push(message) };
  const { ask, placeAll, archived, events, pass } = await archiveFleet({ log });
  const cases = operationNames
    .filter((operation) => !notOnTasks.has(operation) && !sessions.has(operation))
    .flatMap((operation) =>
      requestSchemasOf(operation)
        .filter(holdsId)
        .map((schema) => ({ operation, schema })),
    );
  expect(cases.map(({ operation }) => operation)).toEqual(
    expect.arrayContaining(['task', 'send', 'deleteMany', 'lowerVersion']),
  );
  const ids = await placeAll(0, cases.length);
  await archived(...ids);
  for (const [i, { operation, schema }] of cases.entries()) {
    const request = { ...sampleOf(schema, ids[i]), ...extraFields[operation] };
    const subject = subjectOf(operation);
    const answer = JSON.stringify(await ask(`api.${subject}`, request));
    await pass(10);
    expect.soft(operationOf(subject, request), `${operation} needs extraFields`).toBe(operation);
    expect.soft(answer, `${operation} needs extraFields`).not.toContain('INVALID');
    expect.soft(answer, operation).not.toMatch(/NOT_FOUND|LIMIT_REACHED|\[null\]|"kind":"timeout"/);
    const isRecalled = events('archive.recalled').some(({ row }) => row.id === ids[i]);
    expect.soft(isRecalled, `${operation} recalls`).toBe(!isRead(operation) && !withoutRecall.has(operation));
  }
  expect(errors).toEqual([]);
});

const named = { type: 'order', name: 'a' };

test.each([
  ['cancelReminder', { ...named, cancelReminder: 'due', key: 'k' }, [named]],
  ['propose', { type: 'plan', idempotencyKey: 'k', data: { id: 'a' } }, [{ key: 'k' }]],
  ['lowerVersion', { type: 'order', version: 1 }, []],
  ['deleteMany', named, []],
  ['schedule', { name: 'nightly', task: named }, null],
  ['vote', { proposal: 'a' }, null],
  ['drain', { id: 'ada' }, null],
])('%s with %j has the addresses %j', (operation, request, addresses) => {
  expect(addressesIn(operation, request)).toEqual(addresses);
});

test('addresses are found under any field name, and in lists and unions', () => {
  const schema = Type.Object({
    id: Type.String(),
    parent: Type.Optional({ ...Id, description: 'the new parent' }),
    others: Type.Array(
      Type.Union([Id, Type.Object({ type: TypeName, name: Type.String(), idempotencyKey })]),
    ),
  });
  const request = { id: 'a', parent: 'b', others: ['c', { ...named, idempotencyKey: 'k' }] };
  expect(addressFindersOf(schema).flatMap((find) => find(request))).toEqual([
    { id: 'a' },
    { id: 'b' },
    { id: 'c' },
    { key: 'k' },
    named,
  ]);
});

test('the lookup reports a miss, and the wording of the error does not', () => {
  const [state, missed] = [emptyState(), []];
  watchingMisses(
    (lookup) => missed.push(lookup),
    () => [requestedTask(state, 'a'), noTask('b', state)],
  );
  expect(missed).toEqual([{ id: 'a' }]);
});
