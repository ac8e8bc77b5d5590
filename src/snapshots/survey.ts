/**
 * Finds the complete snapshots in the store, and the incomplete ones that may be removed.
 *
 * Invariants:
 * - A snapshot is complete when its manifest and all its chunks exist, whatever its age.
 * - An incomplete snapshot is removed only if no writer can still be working on it, or two newer complete ones exist.
 */
import type { LoadOutcome, StoredSnapshot } from '../ports.ts';
import { attempt, inLanes, type Coroutine } from '../coroutine.ts';
import { chunkCount, decodeManifest, type Manifest } from './manifest.ts';
import { LANES, sequenceOf, type PartStore, type SnapshotPart } from './parts.ts';

/** Far longer than the save timeout: an incomplete snapshot unchanged for this long has no live writer. */
const LEFTOVER_MS = 600_000;
/** Maximum incomplete snapshots that one save removes or checks for age. The next save continues. */
const LEFTOVERS_MAX = 32;

/** What the store holds under one name. */
interface Held {
  readonly name: string;
  readonly hasManifest: boolean;
  /** Number of distinct chunks. */
  readonly chunks: number;
  /** The highest chunk index, or -1 if there are none. */
  readonly lastChunk: number;
}

interface Survey {
  /** By sequence, then name. */
  readonly complete: readonly StoredSnapshot[];
  readonly incomplete: readonly Held[];
  /** The broker's wall clock in milliseconds, or null if unavailable. */
  readonly nowMs: number | null;
}

type ManifestRead =
  | { readonly kind: 'manifest'; readonly manifest: Manifest }
  | Extract<LoadOutcome, { kind: 'missing' | 'corrupt' }>;

export function* readManifest(store: PartStore, name: string): Coroutine<ManifestRead> {
  const read = yield* store.read({ name, chunk: null });
  if (read === null) return { kind: 'missing' };
  const manifest = decodeManifest(read.data);
  if (manifest !== null && manifest.sequence === sequenceOf(name)) return { kind: 'manifest', manifest };
  return { kind: 'corrupt', reason: 'its manifest cannot be read' };
}

export function byName(parts: readonly SnapshotPart[]): Held[] {
  const all = new Map<string, Held>();
  for (const { name, chunk } of parts) {
    const held = all.get(name) ?? { name, hasManifest: false, chunks: 0, lastChunk: -1 };
    if (chunk === null) all.set(name, { ...held, hasManifest: true });
    else all.set(name, { ...held, chunks: held.chunks + 1, lastChunk: Math.max(held.lastChunk, chunk) });
  }
  return [...all.values()];
}

export function isWhole(held: Held, manifest: Manifest): boolean {
  const count = chunkCount(manifest);
  return held.hasManifest && held.chunks === count && held.lastChunk === count - 1;
}

export function* surveySnapshots(store: PartStore): Coroutine<Survey> {
  const { parts, nowMs } = yield* store.find();
  const complete: StoredSnapshot[] = [];
  const incomplete: Held[] = [];
  yield* inLanes(byName(parts).values(), LANES, function* (held) {
    const read = held.hasManifest ? yield* readManifest(store, held.name) : null;
    // Listed but not found: it is being dropped, or a lagging broker replied. It may be complete, so do not sweep it.
    if (read?.kind === 'missing') return;
    if (read?.kind === 'manifest' && isWhole(held, read.manifest)) {
      const { sequence, bytes, hash } = read.manifest;
      complete.push({ name: held.name, sequence, bytes, hash });
    } else incomplete.push(held);
  });
  complete.sort((a, b) => a.sequence - b.sequence || (a.name < b.name ? -1 : 1));
  return { complete, incomplete, nowMs };
}

/** The names of the snapshots that may be removed. Without the broker's timestamps, none is removed for its age. */
export function* leftoversOf(store: PartStore, { complete, incomplete, nowMs }: Survey): Coroutine<string[]> {
  const secondNewest = complete.at(-2)?.sequence ?? 0;
  const isUseless = ({ name }: Held): boolean => (sequenceOf(name) ?? 0) < secondNewest;
  const leftovers = incomplete.filter(isUseless).slice(0, LEFTOVERS_MAX);
  const others = incomplete.filter((held) => !isUseless(held)).slice(0, LEFTOVERS_MAX - leftovers.length);
  for (const held of others) if ((yield* attempt(isOld(store, held, nowMs))) === true) leftovers.push(held);
  return leftovers.map(({ name }) => name);
}

function* isOld(store: PartStore, held: Held, nowMs: number | null): Coroutine<boolean> {
  const newest = yield* store.read({ name: held.name, chunk: held.hasManifest ? null : held.lastChunk });
  const atMs = newest?.atMs ?? null;
  return atMs !== null && nowMs !== null && nowMs - atMs > LEFTOVER_MS;
}
