/**
 * Reads the ledger live, bypassing the faults, and passes each entry to the checks. Keeps only each entry's hash and the fleet's
 * state.
 */
import { createHash } from 'node:crypto';
import { charts } from '../../actors/table.ts';
import type { Entry } from '../../src/domain/base/events.ts';
import { HistoryChecker } from '../../src/domain/checks/history.ts';
import { canonical } from '../../src/domain/checks/state-hash.ts';
import { decodeEntry, hashOf } from '../../src/wire/encoding/entry.ts';
import { watchLedger } from '../support/ledger-record.ts';
import type { Audit } from './audit.ts';
import { Finding, type Check } from './finding.ts';
import type { FaultKind } from './schedule.ts';

/** The time from a fault of the leader until the next term. */
export interface FailOver {
  readonly verb: FaultKind;
  readonly ms: number;
}

export interface Recorder {
  /** Leader of the latest term. */
  readonly leader: string | null;
  readonly lastSequence: number;
  /** By sequence. */
  readonly hashes: ReadonlyMap<number, string>;
  readonly failOvers: readonly FailOver[];
  /** Counts the next term-start as a fail-over, timed from now. */
  struck(verb: FaultKind): void;
  /** If the leader survived the fault, there was no fail-over. */
  healed(): void;
  /** Hash of the state that all entries so far give. */
  stateHash(): string;
  checks(): readonly Check[];
  close(): Promise<void>;
}

/** The ledger must exist. */
export async function startRecorder(
  servers: readonly string[],
  fleet: string,
  audit: Audit,
  onEntry: (sequence: number, entry: Entry) => void = () => undefined,
): Promise<Recorder> {
  const checker = new HistoryChecker(charts);
  const hashes = new Map<number, string>();
  const failOvers: FailOver[] = [];
  const missed = new Finding('entries that the recorder missed (these invalidate the other checks)');
  let leader: string | null = null;
  let last = 0;
  let strike: { readonly verb: FaultKind; readonly at: number } | null = null;
  const ports = await watchLedger(servers, fleet, (sequence, data) => {
    if (sequence !== last + 1) missed.note(`entry ${sequence} came after ${last}`);
    last = sequence;
    const entry = decodeEntry(data);
    const hash = hashOf(data);
    hashes.set(sequence, hash);
    checker.add({ sequence, entry, hash });
    if (entry === null) return;
    onEntry(sequence, entry);
    audit.entry(sequence, entry);
    if (entry.events[0]?.type !== 'term.started') return;
    leader = entry.leader;
    if (strike !== null) failOvers.push({ verb: strike.verb, ms: Math.round(performance.now() - strike.at) });
    strike = null;
  });
  return {
    get leader() {
      return leader;
    },
    get lastSequence() {
      return last;
    },
    hashes,
    failOvers,
    struck: (verb) => {
      strike = { verb, at: performance.now() };
    },
    healed: () => {
      if (strike?.verb !== 'kill leader') strike = null;
    },
    stateHash: () => createHash('sha256').update(canonical(checker.state)).digest('hex'),
    checks: () => {
      const { problems } = checker.report();
      const name = 'problems in the history, from its first entry';
      return [missed.check(), { name, found: problems.length, evidence: problems.slice(0, 10) }];
    },
    close: () => ports.close(),
  };
}
