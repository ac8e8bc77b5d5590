/** Which events `conclave events` lets through. */
import { describe, expect, it } from 'vitest';
import type { EventKind, EventPattern } from '../../../src/wire/views/event-kinds.ts';
import { isWanted, subjectOf, type EventFilter } from '../../../src/cli/commands/events.ts';

const all: EventFilter = { kinds: ['>'], types: [], agents: [] };

describe('kinds', () => {
  it.each<[EventPattern, EventKind, boolean]>([
    ['>', 'task.completed', true],
    ['task.*', 'task.completed', true],
    ['task.>', 'task.completed', true],
    ['*.died', 'agent.died', true],
    ['task.completed', 'task.completed', true],
    ['task.completed', 'task.failed', false],
    ['task.*', 'agent.died', false],
  ])('%s and %s: %s', (pattern, kind, expected) => {
    expect(isWanted(kind, {}, { ...all, kinds: [pattern] })).toBe(expected);
  });

  it('a filter with several kinds matches and subscribes to all of them', () => {
    const several: EventFilter = { ...all, kinds: ['task.failed', 'agent.*'] };
    expect(isWanted('agent.died', {}, several)).toBe(true);
    expect(isWanted('task.completed', {}, several)).toBe(false);
    expect(subjectOf(several)).toBe('>');
    expect(subjectOf({ ...all, kinds: ['task.*'] })).toBe('task.*');
  });
});

it('a type filter excludes only task events of other types', () => {
  const scans = { ...all, types: ['scan'] };
  expect(isWanted('task.completed', { type: 'scan' }, scans)).toBe(true);
  expect(isWanted('task.completed', { type: 'echo' }, scans)).toBe(false);
  expect(isWanted('task.completed', { type: null }, scans)).toBe(false);
  expect(isWanted('agent.died', { id: 'ada' }, scans)).toBe(true);
});

it.each([
  ['task.assigned', { id: 't', agent: 'ada' }],
  ['agent.died', { id: 'ada' }],
  ['ballot.cast', { voter: 'ada' }],
  ['leader.elected', { leader: 'ada' }],
  ['proposal.opened', { id: 'p', proposer: 'ada' }],
  ['recovery.completed', { agent: 'ada' }],
])('%s is about the agent that it names', (kind, item) => {
  expect(isWanted(kind, item, { ...all, agents: ['bob', 'ada'] })).toBe(true);
  expect(isWanted(kind, item, { ...all, agents: ['bob'] })).toBe(false);
});
