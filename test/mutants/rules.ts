/** The rules of a reliable ledger, each of which a mutant breaks. `make mutants` prints them beside a mutant that no test detects. */

/** Numbered from 1, as in a mutant's `rules`. */
export const reliability: readonly string[] = [
  'The ledger decides who leads; lease, votes and health scores only decide when to try.',
  'A term begins with a term-start entry, written by compare-and-set on the last applied sequence.',
  "Every append carries the expected last sequence from the leader's own counter; never from a read or an error.",
  'A refused append ends the term, unless the sequence holds our own entry.',
  'An unacknowledged append may still be stored later: only the same bytes may be resent, at the same sequence.',
  'No reply or effect is sent before the acknowledgement.',
  'Every message outside the ledger carries term, election id or attempt; receivers drop what is old.',
  'Results count only for the task and attempt that are current in the ledger; effects are idempotent under that key.',
  'No safety decision uses wall clocks or expiry times; deadlines use a monotonic clock.',
  'Readers verify term and contiguity; a jump means snapshot, a mismatch means stop.',
  'Entries are hash-chained and versioned, genesis is random; loss, rollback or re-creation is detected, never papered over.',
  'Snapshots are immutable, content-hashed, named by sequence, verified; two are kept; then purge by sequence, never to empty.',
  'Pipelined appends chain their expectations, or are one batch with the expectation on its first message.',
  'Ledger stream: file, `discard: new`, a byte limit, no age or per-subject limits, no deletes; verified at every start.',
  'A server of a durable release that syncs always; otherwise refuse, or warn loudly.',
  "The leader's ledger connection does not reconnect; control messages use another connection, with pings every second or two.",
  'Timers respect NATS: its own fail-over takes 4–10 s; suspicion is faster, but harmless.',
  'Reads say how fresh they are; a linearizable read costs a ledger round trip by the current leader.',
  'Least privilege by subject, own inbox prefix per identity, responders check reply subjects, agents never touch the ledger.',
];
