/**
 * A fleet's simulated snapshot store: chunks and manifests by name, with random and scripted faults. Storing a chunk is
 * subject to the same faults as an append.
 *
 * Invariants: a part is stored at most once; a snapshot is complete when its manifest and all chunks are present; the total
 * size stays within the limit.
 */
import { sumOf } from '../../lib/sum.ts';
import type { StoredSnapshot, Unavailable } from '../../ports.ts';
import { chunkCount, decodeManifest } from '../../snapshots/manifest.ts';
import type { PartsFound, SnapshotPart, StoredPart } from '../../snapshots/parts.ts';
import type { Laws } from '../engine/laws.ts';
import { digest } from '../engine/trace.ts';
import { Hazards } from './hazards.ts';
import { ReadFaults } from './read-faults.ts';
import type { Stream } from './stream.ts';

export type PartOutcome = { readonly kind: 'done' } | Unavailable;

export interface PartRequest extends SnapshotPart {
  readonly hostId: string;
  readonly data: Uint8Array;
  readonly answer: (outcome: PartOutcome) => void;
}

const notStored: Unavailable = { kind: 'unavailable', reason: 'nobody stores it' };

const keyOf = ({ name, chunk }: SnapshotPart): string => `${name}.${chunk ?? 'manifest'}`;

export class SnapshotShelf {
  /** Its keys are `<name>.<chunk>` and `<name>.manifest`. */
  readonly reads: ReadFaults;
  readonly #laws: Laws;
  readonly #stream: Stream;
  readonly #hazards: Hazards;
  /** Parts by snapshot name, then by chunk. A name without parts is removed. */
  #held = new Map<string, Map<SnapshotPart['chunk'], StoredPart>>();
  #bytes = 0;

  /** `stream` is the ledger's stream. */
  constructor(stream: Stream, laws: Laws) {
    this.#laws = laws;
    this.#stream = stream;
    const label = `snapshots/${stream.name}`;
    this.reads = new ReadFaults(laws.random.fork(`reads/${label}`));
    this.#hazards = new Hazards({ label, laws, stream, leaderless: 'the store has no leader' });
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Names of all snapshots, complete or not. */
  get names(): readonly string[] {
    return [...this.#held.keys()];
  }

  /** Number of stored chunks and manifests. */
  get parts(): number {
    return sumOf(this.#held.values(), ({ size }) => size);
  }

  /** The complete snapshots, sorted by sequence, then name. */
  get complete(): readonly StoredSnapshot[] {
    const complete: StoredSnapshot[] = [];
    for (const [name, parts] of this.#held) {
      const stored = parts.get(null);
      const manifest = stored === undefined ? null : decodeManifest(stored.data);
      if (manifest === null || parts.size !== chunkCount(manifest) + 1) continue;
      const { sequence, bytes, hash } = manifest;
      complete.push({ name, sequence, bytes, hash });
    }
    return complete.sort((a, b) => a.sequence - b.sequence || (a.name < b.name ? -1 : 1));
  }

  isComplete(name: string): boolean {
    return this.complete.some((snapshot) => snapshot.name === name);
  }

  /** Drops the acknowledgement of the next stored part (from `hostId`, if given). */
  swallowNextAck(hostId?: string): void {
    this.#hazards.swallows.push(hostId);
  }

  /** Corrupts one byte of a snapshot's first chunk. */
  damage(name: string): void {
    const chunk = this.#held.get(name)?.get(0)?.data;
    if (chunk === undefined) throw new Error(`snapshot ${name} has no chunk to damage`);
    chunk[0] = (chunk[0] ?? 0) ^ 0xff;
    this.#hazards.record(`damaged ${name}`);
  }

  /** Makes about `share` of the stored parts unreadable on the replica that leads. */
  damageReplica(share: number): void {
    const keys = [...this.#held].flatMap(([name, parts]) =>
      [...parts.keys()].map((chunk) => keyOf({ name, chunk })),
    );
    this.reads.damage(keys, share);
  }

  /** Copies the store, and returns the function that restores the copy. */
  backUp(): () => void {
    const [held, bytes] = [structuredClone(this.#held), this.#bytes];
    return () => {
      this.#held = structuredClone(held);
      this.#bytes = bytes;
    };
  }

  /** Handles a part from a connection. */
  receive(request: PartRequest): void {
    this.#hazards.write(`a part of ${request.name}`, {
      land: () => this.#store(request),
      notStored: () => request.answer(notStored),
    });
  }

  /** Removes a whole snapshot or only its manifest. The reply may be lost whether or not the removal happened. */
  remove(name: string, which: 'manifest' | 'all' = 'all'): PartOutcome | null {
    return this.#hazards.remove<PartOutcome>(() => {
      const parts = this.#held.get(name);
      if (parts === undefined) return { kind: 'done' };
      for (const chunk of which === 'all' ? parts.keys() : [null]) {
        this.#bytes -= parts.get(chunk)?.data.length ?? 0;
        parts.delete(chunk);
      }
      if (parts.size === 0) this.#held.delete(name);
      this.#hazards.record(`removed ${name} ${which}`);
      return { kind: 'done' };
    });
  }

  /** Serves a read. Null means that no reply is sent. */
  read<T>(look: () => T): T | Unavailable | null {
    return this.#hazards.read(look);
  }

  /** Lists the parts of one snapshot or of all. The list may be stale. */
  find(only?: string): PartsFound {
    const lacking = this.#lacking();
    const parts = [...this.#held]
      .filter(([name]) => name !== lacking && (only === undefined || name === only))
      .flatMap(([name, held]) => [...held.keys()].map((chunk) => ({ name, chunk })));
    return { parts, nowMs: this.#laws.scheduler.elapsed };
  }

  /**
   * A copy of a part, or null if it is missing or unreadable. Stale reads hide only manifests: chunks come from the server that had the
   * manifest.
   */
  part({ name, chunk }: SnapshotPart): StoredPart | null {
    const stored = this.#held.get(name)?.get(chunk);
    if (stored === undefined || (chunk === null && name === this.#lacking())) return null;
    if (this.reads.hides(keyOf({ name, chunk }))) return null;
    return { ...stored, data: stored.data.slice() };
  }

  /** The snapshot that a stale read omits: a former stream leader lacks the newest one. */
  #lacking(): string | undefined {
    return this.#laws.faults.strikes('readStale') ? this.complete.at(-1)?.name : undefined;
  }

  #store({ hostId, name, chunk, data, answer }: PartRequest): void {
    const hazards = this.#hazards;
    const parts = this.#held.get(name) ?? new Map<SnapshotPart['chunk'], StoredPart>();
    if (this.#stream.isSilent) {
      if (hazards.nobody() !== null) answer(notStored);
      return;
    }
    if (this.#bytes + data.length > this.#laws.constants.ledgerBytesMax)
      return answer({ kind: 'unavailable', reason: 'maximum bytes exceeded' });
    if (parts.has(chunk)) return answer({ kind: 'unavailable', reason: 'it is there already' });
    this.#held.set(name, parts.set(chunk, { data, atMs: this.#laws.scheduler.elapsed }));
    this.#bytes += data.length;
    hazards.record(`stored ${name} ${chunk === null ? 'manifest' : `chunk ${chunk} ${digest(data)}`}`);
    if (hazards.isAckLost(hostId))
      hazards.record(`lost the acknowledgement of a part of ${name} to ${hostId}`);
    else answer({ kind: 'done' });
  }
}
