/**
 * Who is to decide on a proposal, or on a task's approval, as the message says it: which fields go together. Each
 * field alone was checked by its schema. SPEC V9 and V10.
 */
import type { FieldProblem } from '../../domain/model/errors.ts';
import type { ProposalRequest } from '../../domain/votes/decide-proposals.ts';
import type { ProposeMessage } from '../../wire/messages.ts';

type Given = Pick<ProposeMessage, 'people' | 'approvals' | 'agents' | 'quorum' | 'weighting' | 'voters'>;

/** Fields that say how the fleet votes, and mean nothing where it does not. */
const ofFleet = ['quorum', 'weighting', 'voters'] as const;

/** `at`: what stands before the field's name. */
export function wrongDeciders(given: Given, at = ''): FieldProblem[] {
  const { people, approvals, agents, voters = [] } = given;
  const rules: (readonly [isWrong: boolean, field: string, message: string])[] =
    people === undefined
      ? [
          [approvals !== undefined, 'approvals', 'counts people: name them in people'],
          [agents === false, 'agents', 'must not be false without people: nobody would decide'],
        ]
      : [
          [
            approvals !== undefined && approvals > people.length,
            'approvals',
            `must be <= ${people.length}, the number of people`,
          ],
          ...ofFleet.map(
            (field) =>
              [
                agents !== true && given[field] !== undefined,
                field,
                'is for votes of the fleet, and people alone decide here: leave it out, or give agents: true',
              ] as const,
          ),
          [
            agents === true && voters.some((each) => people.includes(each)),
            'voters',
            'must not name whom people names: nobody votes twice',
          ],
        ];
  return rules
    .filter(([isWrong]) => isWrong)
    .map(([, field, message]) => ({ field: `${at}${field}`, message }));
}

/** Who decides a proposal. The message must have been checked before. */
export function decidersOf({
  people,
  approvals,
  agents,
}: Given): Pick<ProposalRequest, 'people' | 'hasFleet'> {
  if (people === undefined) return { people: null, hasFleet: true };
  return { people: { names: people, approvals: approvals ?? people.length }, hasFleet: agents === true };
}
