/** The leader does not encode the events of large entries when there is no subscriber. */
import { expect, test } from 'vitest';
import type { Entry } from '../../../src/domain/base/events.ts';
import type { Bus } from '../../../src/ports.ts';
import { Feed } from '../../../src/runtime/leader/dispatch/feed.ts';
import { subjectsOf } from '../../../src/wire/subjects.ts';
import { Harness } from '../../unit/support/harness.ts';
import { portsOf, worldOf } from '../support/bus-fixture.ts';

test('the feed briefly skips long results that have no subscriber, but never in a small entry', () => {
  const world = worldOf();
  const { bus, clock } = portsOf(world, 'leader');
  const sent: string[] = [];
  const counting: Partial<Bus> = {
    payloadBytesMax: bus.payloadBytesMax,
    publish: (message) => sent.push(message.subject) > 0,
    request: (message, done) => {
      sent.push(message.subject);
      return bus.request(message, done);
    },
  };
  const feed = new Feed({
    bus: counting as Bus,
    clock,
    subjects: subjectsOf('f'),
    state: new Harness().state,
  });
  const completed = {
    type: 'task.completed',
    id: 'a',
    attempt: 1,
    result: JSON.stringify('x'.repeat(20_000)),
  };
  const others = Array.from({ length: 20 }, () => ({ type: 'task.due', id: 'b' }));
  const resultsAfter = (events: object[], ms: number): number => {
    feed.publish({ term: 1, at: 0, events } as unknown as Entry, 1);
    world.runFor(ms);
    return sent.filter((subject) => subject.endsWith('task.completed')).length;
  };
  expect(resultsAfter([completed, ...others], 50)).toBe(1);
  expect(resultsAfter([completed, ...others], 50)).toBe(1);
  expect(resultsAfter([completed], 400)).toBe(2);
  expect(resultsAfter([completed, ...others], 0)).toBe(3);
});
