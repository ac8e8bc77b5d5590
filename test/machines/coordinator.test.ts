/** The coordinator chart, which only the ledger's outcomes drive. */
import { expect, it } from 'vitest';
import { coordinatorMachine, type Claim } from '../../actors/coordinator.ts';
import type { AgentId } from '../../src/domain/base/ids.ts';
import { at, start, step, walk } from './chart.ts';
import { expectAllReached, matrixOf, plain, untaken, type Matrix } from './matrix.ts';

const claim: Claim = {
  cause: 'leader.gone',
  candidates: [{ id: 'a' as AgentId, score: 1 }],
  since: 7,
  ledAt: 5,
  by: null,
};
const events = {
  claim: { type: 'claim', claim },
  ...plain('caughtUp', 'catchUp.failed', 'append.committed', 'append.foreign', 'append.unresolved'),
  resign: { type: 'resign', reason: 'lameDuck' },
};

const expected: Matrix = {
  standby: { claim: 'catchingUp ! catchUp' },
  catchingUp: { caughtUp: 'claiming ! appendTermStart', 'catchUp.failed': 'standby ! claimLost' },
  claiming: {
    'append.committed': 'term.leading ! beginTerm',
    'append.foreign': 'standby ! claimLost',
    'append.unresolved': 'standby ! claimLost',
  },
  'term.leading': {
    'append.foreign': 'standby ! endTerm',
    'append.unresolved': 'standby ! endTerm',
    resign: 'term.resigning ! appendHandover',
  },
  'term.resigning': {
    'append.committed': 'standby ! endTerm',
    'append.foreign': 'standby ! endTerm',
    'append.unresolved': 'standby ! endTerm',
  },
};

it('begins as a standby', () => {
  expect(start(coordinatorMachine).text).toBe('standby');
});

it('follows the table for every state and event', () => {
  expect(matrixOf(coordinatorMachine, events)).toEqual(expected);
});

it('has no unused transition or unreachable state', () => {
  expect(untaken([{ machine: coordinatorMachine, events }])).toEqual([]);
  expectAllReached(coordinatorMachine, events);
});

it('leads only after its own term-start is committed, and never again without another claim', () => {
  const { claim: stand, caughtUp, resign, 'append.committed': committed, 'append.foreign': foreign } = events;
  expect(
    walk(coordinatorMachine, [
      stand,
      caughtUp,
      committed,
      foreign,
      committed,
      stand,
      caughtUp,
      committed,
      resign,
      committed,
    ]),
  ).toEqual([
    'catchingUp ! catchUp',
    'claiming ! appendTermStart',
    'term.leading ! beginTerm',
    'standby ! endTerm',
    'standby',
    'catchingUp ! catchUp',
    'claiming ! appendTermStart',
    'term.leading ! beginTerm',
    'term.resigning ! appendHandover',
    'standby ! endTerm',
  ]);
});

it('appends the claim with its cause, candidates and start time', () => {
  const catchingUp = step(coordinatorMachine, at(coordinatorMachine, 'standby'), events.claim).snapshot;
  const { actions } = step(coordinatorMachine, catchingUp, events.caughtUp);
  expect(actions).toMatchObject([{ type: 'appendTermStart', params: { claim } }]);
});

it('says in the handover why it resigns', () => {
  const { actions } = step(coordinatorMachine, at(coordinatorMachine, 'term.leading'), events.resign);
  expect(actions).toMatchObject([{ type: 'appendHandover', params: { reason: 'lameDuck' } }]);
});
