/** Votes with outside voters. No request opens one, so it is written to the ledger as an earlier release has stored it. */
import { connect, type ConnectionOptions } from 'nats';
import type { LedgerEvent, ProposalId } from '../../src/domain/base/events.ts';
import type { ProposalSpec } from '../../src/domain/base/proposal.ts';
import { decodeEntry, encodeEntry, hashOf } from '../../src/wire/encoding/entry.ts';

/** Opens a vote that only these outside voters decide, and returns its id. Call it after the fleet's last agent has left. */
export async function storeOutsideVote(
  login: ConnectionOptions,
  fleet: string,
  outsiders: readonly string[],
): Promise<string> {
  const nc = await connect(login);
  const subject = `_conclave.${fleet}.ledger`;
  const { streams } = await nc.jetstreamManager();
  const { data, seq } = await streams.getMessage(`CONCLAVE_${fleet}`, { last_by_subj: subject });
  const last = decodeEntry(data);
  const proposal: ProposalSpec = {
    id: `01M8343JPDZWZFWX${String(seq).padStart(10, '0')}` as ProposalId,
    type: 'release',
    description: '',
    data: {},
    proposer: 'client',
    quorum: 1,
    weighting: 'equal',
    deadlineAt: last.at + 3_600_000,
    electorate: outsiders.map((id) => ({ id, weight: 1_000 })),
    outsiders,
    people: null,
    task: null,
  };
  // The last term has ended, so the entry is a term of its own.
  const first = decodeEntry((await streams.getMessage(`CONCLAVE_${fleet}`, { seq: 1 })).data);
  const events: LedgerEvent[] = [
    ...first.events.filter(({ type }) => type === 'term.started'),
    { type: 'proposal.opened', proposal },
  ];
  const entry = encodeEntry({ ...last, term: last.term + 1, previous: hashOf(data), events });
  await nc.jetstream().publish(subject, entry, { expect: { lastSequence: seq } });
  await nc.close();
  return proposal.id;
}
