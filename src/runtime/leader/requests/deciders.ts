/**
 * Validates the combination of fields that says who decides a proposal or a task's approval. The schema has already checked each
 * field on its own.
 */
import type { FieldProblem } from '../../../domain/base/errors.ts';
import type { ProposalRequest } from '../../../domain/votes/proposal-request.ts';
import type { ProposeMessage } from '../../../wire/messages/votes.ts';
import { normalizePerson } from '../../../lib/parse/name.ts';
import { majorityOf } from '../../../domain/votes/panel.ts';

type Given = Pick<
  ProposeMessage,
  | 'people'
  | 'teams'
  | 'approvals'
  | 'agents'
  | 'quorum'
  | 'weighting'
  | 'panel'
  | 'needs'
  | 'choices'
  | 'distinct'
>;
type Rule = readonly [isWrong: boolean, field: string, message: string];

/** Fields that configure the agents' vote, and are meaningless if only people decide. */
const ofFleet = ['quorum', 'weighting'] as const;

/** `at` is the prefix for field names in the result. */
export function wrongDeciders(given: Given, at = ''): FieldProblem[] {
  const { teams, approvals, agents } = given;
  const people = peopleOf(given)?.names;
  const rules: Rule[] =
    people === undefined
      ? [
          [approvals !== undefined, 'approvals', 'requires people or teams'],
          [
            agents === false && given.panel === undefined,
            'agents',
            'must not be false without people: there would be no voters',
          ],
        ]
      : [
          [new Set(people).size < people.length, 'people', 'must not name a person twice'],
          [
            teams === undefined && approvals !== undefined && approvals > people.length,
            'approvals',
            `must be <= ${people.length}, the number of people`,
          ],
          ...ofFleet.map(
            (field) =>
              [
                agents !== true && given.panel === undefined && given[field] !== undefined,
                field,
                'applies only when agents vote, but only people decide here: omit it, or set agents: true',
              ] as const,
          ),
        ];
  return [...rules, ...panelRules(given)]
    .filter(([isWrong]) => isWrong)
    .map(([, field, message]) => ({ field: `${at}${field}`, message }));
}

function panelRules(given: Given): Rule[] {
  const { panel, needs, choices, distinct, people, teams, agents } = given;
  if (panel === undefined)
    return [
      [needs !== undefined, 'needs', 'requires panel'],
      [choices !== undefined, 'choices', 'requires panel'],
      [distinct === true, 'distinct', 'requires panel'],
    ];
  const majority = majorityOf(panel.length);
  return [
    ...ofFleet.map((field): Rule => [
      given[field] !== undefined,
      field,
      'cannot be combined with panel: each seat has one vote, and needs says how many must approve',
    ]),
    [agents === false, 'agents', 'must not be false with panel: agents fill its seats'],
    [(needs ?? majority) > panel.length, 'needs', `must be <= ${panel.length}, the number of seats`],
    [
      choices !== undefined && (needs ?? majority) < majority,
      'needs',
      `must be >= ${majority} with choices, a majority of the seats`,
    ],
    [
      choices !== undefined && (people ?? teams) !== undefined,
      'choices',
      'cannot be combined with people or teams, who can only approve or reject',
    ],
  ];
}

/** With teams, a request's `approvals` counts only members, and the stored number counts everybody. */
function peopleOf({ people, teams, approvals }: Given): ProposalRequest['people'] {
  if ((people ?? teams) === undefined) return null;
  const names = (people ?? []).map(normalizePerson);
  if (teams === undefined) return { names, approvals: approvals ?? names.length };
  return { names, approvals: names.length + (approvals ?? 1), teams: teams.map((team) => team.normalize()) };
}

/** Who decides a proposal. The message must have passed `wrongDeciders`. */
export function decidersOf(
  given: Given,
): Pick<ProposalRequest, 'people' | 'hasFleet' | 'panel' | 'distinct'> {
  const { agents, panel, needs, choices, distinct } = given;
  const people = peopleOf(given);
  return {
    people,
    hasFleet: panel === undefined && (people === null || agents === true),
    ...(panel && {
      panel: { seats: panel, needs: needs ?? majorityOf(panel.length), ...(choices && { choices }) },
    }),
    ...(panel !== undefined && distinct !== undefined && { distinct }),
  };
}
