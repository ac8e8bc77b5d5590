/** The ballots of a run's vote. */
import type { Proposal, Workflow } from '../../api/shapes.ts';
import { useFetched } from '../../state/fetched.ts';
import { rowOfBallot, type CastBallot } from './ballot-rows.ts';
import { Ballots, BallotTable } from './ballots.tsx';
import { outcomeText } from './vote-list.tsx';
import { isRecord } from '../../../domain/base/fields.ts';

type AskResult = Pick<Proposal, 'status' | 'choice'> & { readonly ballots?: readonly CastBallot[] };

/** While the proposal is kept. Only that has the seats without a ballot, and their errors. */
export function KeptBallots({ id }: { readonly id: string }) {
  const { data, problem } = useFetched<Proposal>(`consensus/proposals/${id}`);
  return data === null ? <p class="region dim">{problem ?? '…'}</p> : <Ballots proposal={data} />;
}

/** From the record of the `ask`, which outlives the proposal. */
export function RecordedBallots({ task, name }: { readonly task: string; readonly name: string }) {
  const { data, problem } = useFetched<Workflow>(`tasks/${task}/workflow`, { value: name });
  if (data === null) return <p class="region dim">{problem ?? '…'}</p>;
  const result = (data.saved[0]?.value ?? null) as AskResult | null;
  if (result?.status === undefined) return null;
  // An agent in another language may have saved any shape.
  const ballots = [result.ballots ?? []]
    .flat()
    .filter((each) => isRecord(each) && typeof each.voter === 'string');
  return <BallotTable rows={ballots.map(rowOfBallot)} cast={ballots} caption={outcomeText(result)} />;
}
