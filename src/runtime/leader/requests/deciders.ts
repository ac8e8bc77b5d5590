/**
 * Validates the combination of fields that says who decides a proposal or a task's approval. The schema has already checked each
 * field on its own.
 */
import type { FieldProblem } from '../../../domain/base/errors.ts';
import type { ProposalRequest } from '../../../domain/votes/proposal-request.ts';
import type { ProposeMessage } from '../../../wire/messages/votes.ts';
import { normalizePerson } from '../../../lib/parse/name.ts';

type Given = Pick<ProposeMessage, 'people' | 'approvals' | 'agents' | 'quorum' | 'weighting' | 'voters'>;

/** Fields that configure the agents' vote, and are meaningless if only people decide. */
const ofFleet = ['quorum', 'weighting', 'voters'] as const;

/** `at` is the prefix for field names in the result. */
export function wrongDeciders(given: Given, at = ''): FieldProblem[] {
  const { approvals, agents } = given;
  const people = given.people?.map(normalizePerson);
  const voters = given.voters?.map(normalizePerson) ?? [];
  const rules: (readonly [isWrong: boolean, field: string, message: string])[] =
    people === undefined
      ? [
          [approvals !== undefined, 'approvals', 'requires people'],
          [agents === false, 'agents', 'must not be false without people: there would be no voters'],
        ]
      : [
          [new Set(people).size < people.length, 'people', 'must not name a person twice'],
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
                'applies only when agents vote, but only people decide here: omit it, or set agents: true',
              ] as const,
          ),
          [
            agents === true && voters.some((each) => people.includes(each)),
            'voters',
            'must not include names that are also in people',
          ],
        ];
  return rules
    .filter(([isWrong]) => isWrong)
    .map(([, field, message]) => ({ field: `${at}${field}`, message }));
}

/** Who decides a proposal. The message must have passed `wrongDeciders`. */
export function decidersOf({
  people,
  approvals,
  agents,
}: Given): Pick<ProposalRequest, 'people' | 'hasFleet'> {
  if (people === undefined) return { people: null, hasFleet: true };
  return {
    people: { names: people.map(normalizePerson), approvals: approvals ?? people.length },
    hasFleet: agents === true,
  };
}
