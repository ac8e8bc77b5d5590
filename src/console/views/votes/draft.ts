/** The form state of a new proposal, and its conversion to a request. */
import type { Proposal } from '../../api/shapes.ts';
import { readJson } from '../../parts/json-text.ts';
import type { Problems } from '../../api/shapes.ts';

export interface ProposalDraft {
  readonly type: string;
  readonly description: string;
  readonly data: string;
  /** In percent. */
  readonly quorum: string;
  /** In seconds. */
  readonly timeout: string;
  readonly weighting: Proposal['weighting'];
  /** Names of people and programs that vote with the agents. */
  readonly voters: string;
  /** Names of people who must approve. */
  readonly people: string;
}

export const emptyDraft: ProposalDraft = {
  type: '',
  description: '',
  data: '',
  quorum: '50',
  timeout: '300',
  weighting: 'equal',
  voters: '',
  people: '',
};

export function requestOf(draft: ProposalDraft): { readonly body: object; readonly problems: Problems } {
  const data = readJson(draft.data);
  const quorum = Number(draft.quorum) / 100;
  const timeout = Number(draft.timeout);
  const problems = {
    ...(data.problem === undefined ? {} : { data: `is no JSON: ${data.problem}` }),
    ...(quorum > 0 && quorum <= 1 ? {} : { quorum: 'must be a number from 1 to 100' }),
    ...(timeout > 0 ? {} : { timeout_seconds: 'must be a number of seconds' }),
  };
  const [voters, people] = [namesIn(draft.voters), namesIn(draft.people)];
  const body = {
    proposal_type: draft.type.trim(),
    description: draft.description,
    ...('value' in data ? { data: data.value } : {}),
    quorum,
    timeout_seconds: timeout,
    weighting: draft.weighting,
    ...(voters.length === 0 ? {} : { voters }),
    // Without `agents` the people alone would decide.
    ...(people.length === 0 ? {} : { people, agents: true }),
  };
  return { body, problems };
}

function namesIn(text: string): readonly string[] {
  return text.split(/[\s,]+/).filter((name) => name !== '');
}
