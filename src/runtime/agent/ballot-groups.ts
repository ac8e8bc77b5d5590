/** Chooses the ballots that share a request. */
import { valueBytes } from '../../domain/base/value-bytes.ts';
import { LISTED_BALLOTS_MAX, type AgentBallot } from '../../wire/messages/votes.ts';

const LIST_BYTES_MAX = 16_384;

/** Only a seat shows that the leader accepts lists. An error goes alone, since its request is cancelled if the seat is asked again. */
export function isListable({ seat, isError }: AgentBallot): boolean {
  return seat !== undefined && isError !== true;
}

/** Each group is one request. */
export function groupsOf(ballots: readonly AgentBallot[]): AgentBallot[][] {
  const groups = ballots.filter((ballot) => !isListable(ballot)).map((ballot) => [ballot]);
  let list: AgentBallot[] = [];
  let bytesLeft = 0;
  for (const ballot of ballots.filter(isListable)) {
    const bytes = valueBytes(ballot);
    if (bytes > bytesLeft || list.length === LISTED_BALLOTS_MAX) {
      list = [];
      bytesLeft = LIST_BYTES_MAX;
      groups.push(list);
    }
    list.push(ballot);
    bytesLeft -= bytes;
  }
  return groups;
}
