/** What a listener may ask for in the URL. */
import { describe, expect, it } from 'vitest';
import { ConclaveError } from '../../../src/domain/base/errors.ts';
import type { Filtered } from '../../../src/http/events/event-log.ts';
import { eventQueryOf as queryAt } from '../../../src/http/events/event-query.ts';

const eventQueryOf = (query) => queryAt(query, 10_000_000);

const event = (kind: string, given: Partial<Filtered> = {}): Filtered => ({
  kind,
  type: null,
  agent: null,
  ...given,
});

function badFields(query: Record<string, unknown>): string[] {
  try {
    eventQueryOf(query);
  } catch (error) {
    if (error instanceof ConclaveError) return error.fields.map(({ field }) => field);
  }
  return [];
}

describe('a query for events', () => {
  it.each([
    [{}, null],
    [{ since: '0' }, { sequence: 0, index: Infinity }],
    [{ since: '12' }, { sequence: 12, index: Infinity }],
    [{ since: '12.3' }, { sequence: 12, index: 3 }],
  ])('%o begins after %o', (query, since) => {
    expect(eventQueryOf(query).since).toEqual(since);
  });

  it.each([
    [{ since: '-1' }, ['since']],
    [{ since: '1.2.3' }, ['since']],
    [{ since: '' }, ['since']],
    [{ since: ['1', '2'] }, ['since']],
    [{ kind: '*' }, ['kind']],
    [{ kind: 'task' }, ['kind']],
    [{ kind: 'task.completed,' }, ['kind']],
    [{ kind: Array.from({ length: 65 }, () => 'task.due') }, ['kind']],
    [{ type: 'a b', agent: '' }, ['type', 'agent']],
    [{ colour: 'red' }, ['colour']],
    [{ name: '' }, ['name']],
    [{ where: '{"a":1}' }, ['where']],
    [{ type: 'a,b', where: '{"a":1}' }, ['where']],
    [{ type: 'a', where: '[1]' }, ['where']],
    [{ type: 'a', where: '{"a":{"near":1}}' }, ['where.a.near']],
  ])('%o is refused for %o', (query, fields) => {
    expect(badFields(query)).toEqual(fields);
  });

  it('matches kinds by name and by family, in any list format', () => {
    const { matches } = eventQueryOf({ kind: ['task.*,leader.elected', 'agent.died'] });
    const kinds = ['task.due', 'task.completed', 'leader.elected', 'leader.lost', 'agent.died', 'agent.left'];
    expect(kinds.filter((kind) => matches(event(kind)))).toEqual(
      kinds.filter((kind) => !/lost|left/.test(kind)),
    );
  });

  it('excludes only task events of other types', () => {
    const { matches } = eventQueryOf({ type: 'scan' });
    expect(matches(event('task.due', { type: 'scan' }))).toBe(true);
    expect(matches(event('task.due', { type: 'wash' }))).toBe(false);
    expect(matches(event('task.due'))).toBe(false);
    expect(matches(event('leader.elected'))).toBe(true);
  });

  it('matches whole names, which may contain commas', () => {
    const { matches } = eventQueryOf({ name: ['a,b', 'c'] });
    const names = ['a', 'a,b', 'c', undefined];
    expect(names.filter((name) => matches(event('task.due', { name })))).toEqual(['a,b', 'c']);
  });

  it.each([
    [
      [
        { site: 'north', seenAt: 1 },
        { site: 'south', seenAt: 1 },
      ],
      true,
    ],
    [[null, { site: 'north', seenAt: 1 }], true],
    [
      [
        { site: 'north', seenAt: 9_000_000 },
        { site: 'south', seenAt: 1 },
      ],
      false,
    ],
    [[{ site: 'north' }, null], false],
    [undefined, false],
  ])('where holds for the former or the new index of %j: %s', (indexes, expected) => {
    const { matches } = eventQueryOf({ type: 'charger', where: '{"site":"north","seenAt":{"lt":"1h"}}' });
    expect(matches(event('task.transitioned', { type: 'charger', indexes }))).toBe(expected);
  });

  it('matches events about an agent', () => {
    const { matches } = eventQueryOf({ agent: 'ada,bob' });
    expect(
      [event('agent.left', { agent: 'bob' }), event('agent.left', { agent: 'eve' }), event('task.due')].map(
        matches,
      ),
    ).toEqual([...[true, false, false]]);
  });
});
