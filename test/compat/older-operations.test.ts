/** What a client reports when its leader is too old for a request. */
import { expect, test } from 'vitest';
import {
  hasNewerSubject,
  isUpgradeError,
  unservedSubject,
  upgradeErrorFor,
} from '../../src/compat/older-operations.ts';
import { ConclaveError, invalidField, invalidFields } from '../../src/domain/base/errors.ts';
import {
  firstReleaseOf,
  newerFieldsOf,
  operationNames,
  schemasOn,
  subjectOf,
} from '../../src/wire/operations.ts';

const rejection = (fields) =>
  invalidFields(fields.split(' ').map((field) => ({ field, message: 'is unknown' })));

test.each([
  ['retry', 'from', 'a retry from a step'],
  ['retry', 'from dryRun', 'the dry run of a retry'],
  ['retry', 'dryRun only', 'a retry of only one step'],
  ['retry', 'dryRun call', 'dropping a call'],
  ['retry', 'now', "ending a daemon's backoff"],
  ['delete', 'delete', 'deleting a task'],
  ['deleteMany', 'delete', 'deleting tasks in bulk'],
  ['instancePoll', 'waitMs', 'waiting for the snapshots of an instance'],
  ['instancePoll', 'waitMs events', 'listening to the events of an actor'],
  ['send', 'isFollowed', 'waiting for the snapshots of an instance'],
  ['send', 'isFollowed ticket', 'a request with an answer'],
  ['send', 'delayMs', 'a reminder'],
  ['send', 'delayMs everyMs', 'a reminder that repeats'],
  ['send', 'messages.1.orStart.values', "a type with values: 'exact'"],
  ['cancelReminder', 'cancelReminder', 'a reminder'],
  ['type', 'summary', 'the summary of a type'],
  ['storage', 'storage', 'the summary of the storage'],
  ['retire', 'retire', 'retiring an agent'],
  ['propose', 'distinct', 'a panel with distinct'],
  ['submit', 'tasks.2.approval.distinct', 'a panel with distinct'],
  ['schedule', 'task.daemon.progressTimeoutMs', 'a progress timeout'],
  ['tasks', 'archived', 'listing the archive'],
  ['seekSource', 'source to', 'a source'],
  ['removeSource', 'source forget', 'a source'],
])('%s asks for an upgrade if the leader does not know %s', (operation, fields, feature) => {
  const cause = rejection(fields);
  const error = upgradeErrorFor(operation, cause);
  const message = `${feature} is not supported by the leader, which runs an older release: upgrade the electable agents`;
  expect(error).toMatchObject({ code: 'CONFLICT', cause, message });
  expect(isUpgradeError(error)).toBe(true);
});

test.each([
  ['a misspelled field', 'retry', rejection('form')],
  ['a field in the wrong place', 'submit', rejection('progressTimeoutMs')],
  ['a wrong value', 'retry', invalidField('from', 'must be a string')],
  ['a conflict', 'retry', new ConclaveError('CONFLICT', 'the task is running')],
  ['a field of another operation', 'cancel', rejection('dryRun')],
  ['a list, which its sender splits', 'send', rejection('messages.1.isFollowed')],
  ['a session, which falls back to polls', 'outcomeWaits', rejection('session')],
])('the refusal of %s is passed on', (_, operation, error) => {
  expect([upgradeErrorFor(operation, error), isUpgradeError(error)]).toEqual([null, false]);
});

test('a missing endpoint names the first release of its subject', () => {
  expect(['delete', 'pause', 'cancelReminder'].map(hasNewerSubject)).toEqual([false, false, true]);
  expect(unservedSubject('cancelReminder', 'conclave.shop.api.send', 'shop')).toMatchObject({
    code: 'CONFLICT',
    message: expect.stringContaining('to release 0.3.0'),
  });
});

test('every newer field is in a request of its subject, and is newer than that subject', () => {
  for (const operation of operationNames)
    for (const { field, since } of newerFieldsOf(operation)) {
      const subject = subjectOf(operation);
      expect(JSON.stringify(schemasOn(subject).asks)).toContain(`"${field.split('.').at(-1)}":`);
      expect(since.localeCompare(firstReleaseOf(subject), 'en', { numeric: true }), field).toBe(1);
    }
});
