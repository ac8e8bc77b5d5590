/** Which answers of agents count for a seat. */
import { expect, test } from 'vitest';
import { decideBallot, decidePropose } from '../../../src/domain/votes/decide-proposals.ts';
import { decideSeat } from '../../../src/domain/votes/decide-seats.ts';
import { votesModel } from '../../../src/domain/votes/votes-model.ts';
import { Fields } from '../../../src/domain/base/fields.ts';
import { accept, Harness, proposalOf } from '../support/harness.ts';

function opened() {
  const fleet = new Harness();
  for (const id of ['ada', 'bob', 'edr']) fleet.join(id, { capabilities: ['dns'] });
  const panel = { seats: ['dns', 'edr'], needs: 2, choices: ['a', 'b'] };
  const id = accept(decidePropose(fleet, proposalOf({ panel, hasFleet: false }), { key: 'k', digest: 'd' }));
  const ballot = { proposal: id, seat: 'dns', decision: 'approve', choice: 'a', reason: null };
  const cast = (voter, more) => decideSeat(fleet, { ...ballot, voter, ...more }).problem?.code;
  return { fleet, ballot, cast, proposal: fleet.state.proposals.get(id) };
}

test('the first ballot of a seat counts', () => {
  const { cast, proposal } = opened();
  expect([cast('ada'), cast('ada'), cast('bob'), cast('ada', { choice: 'b' })]).toEqual([
    undefined,
    undefined,
    'ALREADY_VOTED',
    'ALREADY_VOTED',
  ]);
  expect(proposal.status).toBe('open');
});

test('a seat takes its capability, whatever the id of the agent', () => {
  const { fleet, ballot, cast } = opened();
  expect(cast('edr', { seat: 'edr' })).toBe('NOT_A_VOTER');
  expect(decideBallot(fleet, { ...ballot, voter: 'edr', by: 'agent' }).problem.code).toBe('NOT_A_VOTER');
});

test('errors leave the seat open, and survive a snapshot', () => {
  const { fleet, cast, proposal } = opened();
  for (const wrong of [{ choice: 'z' }, { choice: undefined }, { isError: true, reason: 'error: down' }])
    cast('ada', wrong);
  expect(proposal.seatErrors).toMatchObject([{ message: 'down', count: 3 }]);
  expect(cast('bob')).toBeUndefined();
  const { write, read } = votesModel.state.proposals;
  expect(read(Fields.row([write(fleet.state.proposals)], 1, 'proposals'))).toEqual(fleet.state.proposals);
});
