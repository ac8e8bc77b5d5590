/** Every field of a message along every route. Old ledgers must replay alike, so what a route drops is as fixed as what it keeps. */
import { readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { digestedFields } from '../../../src/domain/base/message-fields.ts';
import { PublicEvents } from '../../../src/runtime/reads/events/public-events.ts';
import { routes, traceOf, travel, sent } from '../support/message-routes.ts';

const attached = ['marks', 'as', 'carried', 'propagated'];
const ofRequest = ['version', ...attached, 'isRequest', 'start', 'keySalt'];
const ofTask = ['version', 'marks', 'carried', 'propagated', 'start', 'keySeed', 'from'];

/** The optional fields of the message in the mailbox, in their stored order. */
const kept = {
  direct: ofRequest,
  'from a workflow': ofTask,
  'from a machine': ofTask,
  delayed: ofTask.filter((name) => name !== 'start'),
  reminder: ['version', ...attached, 'reminder', 'keySeed'],
  'reminder from a task': ['version', 'marks', 'carried', 'propagated', 'reminder', 'keySeed', 'from'],
  'repeating reminder': ['version', 'marks', 'as', 'carried', 'reminder', 'keySeed'],
  'starting a task': ofRequest.filter((name) => name !== 'start'),
  successor: ofRequest,
  'next holder': ofRequest.filter((name) => name !== 'start'),
  retry: [],
  cold: ofRequest,
  snapshot: ofRequest,
};

/** Written by release 0.10.0. Never record it again: a difference is a change of a released format. */
const recorded = JSON.parse(readFileSync(new URL('message-routes.json', import.meta.url), 'utf8'));

describe.each(Object.keys(routes))('%s', (route) => {
  test('keeps its fields, and drops the others', () => {
    const { fleet, message } = travel(route);
    expect(Object.keys(message)).toEqual(['kind', 'number', 'at', 'type', 'data', ...kept[route]]);
    const expected = route === 'repeating reminder' ? { ...sent, carried: { tenant: 'açme' } } : sent;
    for (const name of Object.keys(expected))
      if (name in message) expect(message[name]).toEqual(expected[name]);
    fleet.verify();
  });

  test('has the recorded bytes and sizes in format 10', () => {
    expect(traceOf(route)).toEqual(recorded[route]);
  });
});

test('a repeat under an idempotency key must have the same caller and the same name of a reminder', () => {
  expect(digestedFields(sent)).toEqual({ as: { user: 'zoë' }, reminder: sent.reminder });
});

test('a field that no allow-list names is not published', () => {
  const { fleet } = travel('delayed');
  const publicEvents = new PublicEvents(() => fleet.state);
  const told = fleet.entries.flatMap((entry) =>
    publicEvents.tell({ ...entry, events: entry.events.map((event) => ({ ...event, unlisted: 1 })) }),
  );
  expect(told.map(({ kind }) => kind)).toEqual(
    expect.arrayContaining(['task.messageDelayed', 'task.messaged']),
  );
  expect(told.filter(({ item }) => 'unlisted' in item)).toEqual([]);
});
