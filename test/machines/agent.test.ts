/** The `lifecycle` region of an agent: every state with every event, and what it remembers while it is offline. */
import { describe, expect, it } from 'vitest';
import { createMachine, type AnyStateMachine } from 'xstate';
import { agentMachine as whole } from '../../actors/agent.ts';
import { start, walk } from './chart.ts';
import { expectAllReached, matrixOf, plain, untaken, type Matrix } from './matrix.ts';

const { config, implementations } = whole as AnyStateMachine;
const agentMachine = createMachine(config.states.lifecycle, implementations);

const load = (running: number) => ({ type: 'load.changed', running, slots: 2 }) as const;
const events = {
  ...plain('connection.up', 'connection.lost', 'join.accepted', 'join.postponed', 'join.refused'),
  ...plain('membership.unknown', 'expelled', 'leave', 'leave.answered'),
  'nothing runs': load(0),
  'one of two runs': load(1),
  'both slots run': load(2),
};

const whileActive = {
  'connection.lost': 'offline',
  'membership.unknown': 'online.joining.asking ! requestJoin',
  expelled: 'left ! stopWorking',
  leave: 'leaving.draining ! announceDrain +leaveWork',
};

const expected: Matrix = {
  'online.connecting': {
    'connection.up': 'online.joining.asking ! requestJoin',
    'connection.lost': 'offline',
    expelled: 'left ! stopWorking',
    leave: 'left ! stopWorking',
  },
  'online.joining.asking': {
    'connection.lost': 'offline',
    'join.accepted': 'online.active.idle ! startWorking',
    'join.postponed': 'online.joining.waiting ! +joinRetry',
    'join.refused': 'left ! stopWorking',
    expelled: 'left ! stopWorking',
    leave: 'leaving.goodbye ! requestLeave +leavePatience',
  },
  'online.joining.waiting': {
    'connection.lost': 'offline ! -joinRetry',
    'join.accepted': 'online.active.idle ! -joinRetry startWorking',
    'join.refused': 'left ! -joinRetry stopWorking',
    expelled: 'left ! -joinRetry stopWorking',
    leave: 'leaving.goodbye ! -joinRetry requestLeave +leavePatience',
    'after joinRetry': 'online.joining.asking ! -joinRetry requestJoin',
  },
  'online.active.idle': {
    ...whileActive,
    'one of two runs': 'online.active.busy',
    'both slots run': 'online.active.full',
  },
  'online.active.busy': {
    ...whileActive,
    'nothing runs': 'online.active.idle',
    'both slots run': 'online.active.full',
  },
  'online.active.full': {
    ...whileActive,
    'nothing runs': 'online.active.idle',
    'one of two runs': 'online.active.busy',
  },
  offline: {
    'connection.up': 'online.connecting',
    leave: 'leaving.draining ! announceDrain +leaveWork',
  },
  'leaving.draining': {
    'membership.unknown': 'left ! -leaveWork stopWorking',
    'nothing runs': 'leaving.goodbye ! -leaveWork requestLeave +leavePatience',
    'after leaveWork': 'leaving.goodbye ! -leaveWork handBack requestLeave +leavePatience',
  },
  'leaving.goodbye': {
    'membership.unknown': 'left ! -leavePatience stopWorking',
    'leave.answered': 'left ! -leavePatience stopWorking',
    'after leavePatience': 'left ! -leavePatience stopWorking',
  },
  left: {},
};

it('begins by connecting', () => {
  expect(start(agentMachine).text).toBe('online.connecting');
});

it('follows the table for every state and event', () => {
  expect(matrixOf(agentMachine, events)).toEqual(expected);
});

it('has no unused transition or unreachable state', () => {
  expect(untaken([{ machine: agentMachine, events }])).toEqual([]);
  expectAllReached(agentMachine, events);
});

describe('an agent that loses its connection', () => {
  const { 'connection.up': up, 'connection.lost': lost, 'join.accepted': accepted, leave } = events;

  it.each([
    ['while asking to join, asks again', [up, lost, up], 'online.joining.asking ! requestJoin'],
    [
      'while waiting to retry the join, waits again',
      [up, events['join.postponed'], lost, up],
      'online.joining.waiting ! +joinRetry',
    ],
    [
      'while full, stays full and keeps working',
      [up, accepted, load(2), lost, up],
      'online.active.full ! startWorking',
    ],
    [
      'while busy, stays busy and keeps working',
      [up, accepted, load(1), lost, up],
      'online.active.busy ! startWorking',
    ],
    [
      'twice, keeps the same state',
      [up, accepted, load(2), lost, up, lost, up],
      'online.active.full ! startWorking',
    ],
    [
      'and is told to leave meanwhile, finishes its work',
      [up, accepted, load(1), lost, leave],
      'leaving.draining ! announceDrain +leaveWork',
    ],
    ['while draining, keeps draining', [up, accepted, load(1), leave, lost], 'leaving.draining'],
    ['while leaving, keeps leaving', [up, leave, lost, up], 'leaving.goodbye'],
  ])('%s', (_, path, last) => {
    expect(walk(agentMachine, path).at(-1)).toBe(last);
  });
});

it('is also full when its slots are reduced below its running tasks', () => {
  const path = [
    events['connection.up'],
    events['join.accepted'],
    { type: 'load.changed', running: 5, slots: 2 },
  ];
  expect(walk(agentMachine, path).at(-1)).toBe('online.active.full');
});
