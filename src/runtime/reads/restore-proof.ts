/**
 * Looks for proof that a stream which ends at or before a replica's position was restored. A longer stream needs none, because its next
 * entry breaks the hash chain. A shorter one alone proves nothing, because a broker fail-over can hide entries for a while.
 */
import type { LedgerConnection } from '../../ports.ts';
import { decodeEntry, hashOf } from '../../wire/encoding/entry.ts';
import type { Replica } from '../ledger/replica.ts';

/** The end of a replica, taken before the stream's bounds are asked for. */
interface ReplicaEnd {
  readonly sequence: number;
  readonly at: number;
  readonly hash: string;
}

export function endOf({ state, lastHash }: Replica): ReplicaEnd {
  return { sequence: state.sequence, at: state.at, hash: lastHash };
}

export function proveRestore(
  connection: LedgerConnection,
  own: ReplicaEnd,
  last: number,
  done: (isProven: boolean) => void,
): void {
  if (last === 0 || last > own.sequence) done(false);
  else
    connection.readSlot(last, (read) => {
      if (read.kind !== 'entry') done(false);
      else if (last === own.sequence) done(hashOf(read.data) !== own.hash);
      // In one ledger, time never decreases.
      else done((decodeEntry(read.data)?.at ?? 0) > own.at);
    });
}
