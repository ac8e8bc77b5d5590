/** Operations that share a subject: which one a request asks for, and how it is validated. */
import { expect, test } from 'vitest';
import {
  isRead,
  operationOf,
  replyValidator,
  requestValidator,
  subjectOf,
} from '../../../src/wire/operations.ts';

const id = '01jabcdefghjkmnpqrstvwxyz0';

test.each([
  ['cancel', { id }, 'cancel'],
  ['cancel', { id, delete: false }, 'cancel'],
  ['cancel', { id, delete: true }, 'delete'],
  ['cancel', { all: true }, 'cancelMany'],
  ['cancel', { all: true, delete: true }, 'deleteMany'],
  ['cancel', { type: 'scan', message: null, sendMany: true }, 'sendMany'],
  ['retry', { id }, 'retry'],
  ['retry', { type: 'scan' }, 'retryMany'],
  ['retry', { type: 'scan', migrate: true }, 'migrate'],
  ['workflow', { id }, 'workflow'],
  ['workflow', { id, waitMs: 0 }, 'instancePoll'],
  ['send', { session: 'a-session', request: 1 }, 'answerWaits'],
  ['workflow', { session: 'a-session', request: 1 }, 'instanceWaits'],
  ['outcomes', { session: 'a-session', request: 1 }, 'outcomeWaits'],
  ['workflow', { id, history: true }, 'instanceHistory'],
  ['workflow', { id, outputAfter: { attempt: 1, number: 0 } }, 'storedOutput'],
  ['workflow', { id, replayOn: [1, 2] }, 'replayInput'],
  ['workflow', { archivedRuns: [{ id }] }, 'archivedRuns'],
  ['limit', { name: '*', running: 1 }, 'limit'],
  ['limit', { name: '*', remove: true }, 'removeLimit'],
  ['schedule', { name: 'nightly', everyMs: 60_000 }, 'schedule'],
  ['schedule', { name: 'nightly', remove: true }, 'unschedule'],
  ['resume', { id: 'ada' }, 'resume'],
  ['resume', { type: 'order', version: 1 }, 'lowerVersion'],
  ['remove', { id: 'ada' }, 'remove'],
  ['remove', { source: 'readings', to: 1 }, 'seekSource'],
  ['remove', { source: 'readings', forget: true }, 'removeSource'],
  ['remove', { setting: 'quorum' }, 'resetSetting'],
  ['limits', { settings: true }, 'settings'],
  ['remove', { lostValues: true }, 'acceptLoss'],
])('on api.%s, %j asks for %s', (subject, request, operation) => {
  expect(requestValidator(subject).check(request)).toMatchObject({ kind: 'ok' });
  expect(operationOf(subject, request)).toBe(operation);
  expect(subjectOf(operation)).toBe(subject);
  expect(isRead(operation)).toBe(isRead(subject));
});

test.each([
  ['cancel', { all: true, delete: false }, 'delete'],
  ['cancel', { id, all: true, delete: true }, 'all'],
  ['retry', { id, delete: true }, 'delete'],
  ['remove', { lostValues: false }, 'lostValues'],
  ['remove', { id: 'ada', lostValues: true }, 'id'],
  ['drain', { id: 'ada', lostValues: true }, 'lostValues'],
  ['resume', { id: 'ada', type: 'order', version: 1 }, 'id'],
  ['workflow', { id, waitMs: 0, history: true }, 'waitMs'],
])('on api.%s, %j is refused for its field %s', (subject, request, field) => {
  expect(requestValidator(subject).check(request)).toMatchObject({
    kind: 'bad',
    problem: { code: 'INVALID', fields: [{ field }] },
  });
});

test.each([null, 7, 'id', []])('%j is refused on a shared subject', (request) => {
  expect(requestValidator('cancel').check(request)).toMatchObject({ kind: 'bad' });
});

test('the reply to one operation does not pass for that of another on its subject', () => {
  const deleted = { id, isDeleted: true };
  expect(replyValidator('delete').check(deleted)).toMatchObject({ kind: 'ok' });
  expect(replyValidator('cancel').check(deleted)).toMatchObject({ kind: 'bad' });
});
