/**
 * Records every entry of a fleet's ledger, including those purged later, and reads its current snapshots. Start it before the
 * first purge.
 */
import { setTimeout as delay } from 'node:timers/promises';
import type { Entry } from '../../src/domain/base/events.ts';
import { restore, type Restored } from '../../src/domain/fleet/snapshot.ts';
import { openNatsPorts, type NatsPorts } from '../../src/nats/ports.ts';
import type { LedgerConnection } from '../../src/ports.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { LedgerSource } from '../../src/runtime/reads/past/ledger-source.ts';
import { decodeTrusted } from '../../src/wire/encoding/codec.ts';
import { decodeEntry } from '../../src/wire/encoding/entry.ts';
import { keyringOf } from '../../src/sdk/options/encryption-keys.ts';

const GAP_PAUSE_MS = 500;

/** Delivers the bytes of every entry from the first, in order. The stream must exist. */
export async function watchLedger(
  servers: string | readonly string[],
  fleet: string,
  hear: (sequence: number, data: Uint8Array) => void,
): Promise<Pick<NatsPorts, 'ledger' | 'close'>> {
  const address = { servers, role: 'test', id: 'record', keys: keyringOf({}) };
  const ports = await openNatsPorts({ ...address, fleet, mayCreate: false, log: silentLog });
  const source = new LedgerSource(ports.ledger);
  let next = 1;
  let isClosed = false;
  const follow = (): void => {
    if (isClosed) return;
    const following = ports.ledger.follow(next, {
      entry: (sequence, data) => {
        if (sequence === next) {
          next += 1;
          hear(sequence, data);
        } else {
          following.close();
          void followAfterGap();
        }
      },
      stopped: follow,
    });
  };
  // A consumer also skips the entries that a damaged replica cannot read. Only purged ones are given up.
  const followAfterGap = async (): Promise<void> => {
    const { first } = await source.ends().catch(() => ({ first: next }));
    if (first > next) next = first;
    else await delay(GAP_PAUSE_MS);
    follow();
  };
  follow();
  return {
    ledger: ports.ledger,
    close: () => {
      isClosed = true;
      return ports.close();
    },
  };
}

export interface LedgerRecord {
  /** The entry of sequence n is the one at n - 1. */
  readonly entries: readonly Entry[];
  /** Gaps and malformed entries. */
  readonly problems: readonly string[];
  /** The complete ones, oldest first. */
  snapshots(): Promise<readonly Restored[]>;
  close(): Promise<void>;
}

/** The stream must exist. */
export async function recordLedger(
  servers: string | readonly string[],
  fleet: string,
): Promise<LedgerRecord> {
  const entries: Entry[] = [];
  const problems: string[] = [];
  const ports = await watchLedger(servers, fleet, (sequence, data) => {
    const entry = decodeEntry(data);
    if (entry === null || sequence !== entries.length + 1)
      problems.push(`${sequence} after ${entries.length}`);
    else entries.push(entry);
  });
  return {
    entries,
    problems,
    snapshots: async () => {
      const connection = await new Promise<LedgerConnection>((resolve, reject) => {
        ports.ledger.connect((opened) => {
          if (opened.kind === 'opened') resolve(opened.connection);
          else reject(opened.kind === 'broken' ? opened.error : new Error(opened.reason));
        });
      });
      const found = await allIn(connection);
      connection.close();
      return found;
    },
    close: () => ports.close(),
  };
}

async function allIn(connection: LedgerConnection): Promise<readonly Restored[]> {
  const names = await new Promise<readonly string[]>((resolve, reject) => {
    connection.snapshots.listSnapshots((listed) => {
      if (listed.kind === 'snapshots') resolve(listed.snapshots.map(({ name }) => name));
      else reject(new Error(listed.reason));
    });
  });
  const found: Restored[] = [];
  for (const name of names) {
    const data = await new Promise<Uint8Array>((resolve, reject) => {
      connection.snapshots.loadSnapshot(name, (loaded) => {
        if (loaded.kind === 'snapshot') resolve(loaded.data);
        else reject(new Error(`${name}: ${loaded.kind}`));
      });
    });
    found.push(restore(decodeTrusted(data)));
  }
  return found;
}
