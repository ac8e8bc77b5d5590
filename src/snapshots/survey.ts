/**
 * Finds the complete snapshots in the store, and the incomplete ones that may be removed.
 *
 * Invariants:
 * - A snapshot is complete when its manifest and all its chunks exist, whatever its age.
 * - An incomplete snapshot is removed only if two newer complete ones exist, or if it has no manifest and no writer can still be
 *   working on it. One with a manifest was complete once, and may still be on another replica.
 * - A part that the store lists is never taken for missing, whatever a read of it returns.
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
  /** The names of those whose manifest is listed and cannot be read. */
  readonly unreadable: readonly string[];
  /** The broker's wall clock in milliseconds, or null if unavailable. */
  readonly nowMs: number | null;
}

type ManifestRead =
  | { readonly kind: 'manifest'; readonly manifest: Manifest }
  | Extract<LoadOutcome, { kind: 'missing' | 'unreadable' | 'corrupt' }>;

/** Whether the store still lists a part that a read did not find. If so, the read has failed. */
export function* isListed(store: PartStore, { name, chunk }: SnapshotPart): Coroutine<boolean> {
  const { parts } = yield* store.find(name);
  return parts.some((part) => part.chunk === chunk);
}

export function* readManifest(store: PartStore, name: string): Coroutine<ManifestRead> {
  const part = { name, chunk: null };
  const read = yield* store.read(part);
  if (read === null) return { kind: (yield* isListed(store, part)) ? 'unreadable' : 'missing' };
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
  const unreadable: string[] = [];
  yield* inLanes(byName(parts).values(), LANES, function* (held) {
    const read = held.hasManifest ? yield* readManifest(store, held.name) : null;
    // Listed but not found: it is being dropped, or a lagging broker replied. It may be complete, so do not sweep it.
    if (read?.kind === 'missing') return;
    if (read?.kind === 'unreadable') unreadable.push(held.name);
    else if (read?.kind === 'manifest' && isWhole(held, read.manifest)) {
      const { sequence, bytes, hash } = read.manifest;
      complete.push({ name: held.name, sequence, bytes, hash });
    } else incomplete.push(held);
  });
  complete.sort((a, b) => a.sequence - b.sequence || (a.name < b.name ? -1 : 1));
  return { complete, incomplete, unreadable, nowMs };
}

/** The names of the snapshots that may be removed. Without the broker's timestamps, none is removed for its age. */
export function* leftoversOf(store: PartStore, survey: Survey): Coroutine<string[]> {
  const { complete, incomplete, unreadable, nowMs } = survey;
  const secondNewest = complete.at(-2)?.sequence ?? 0;
  const isUseless = (name: string): boolean => (sequenceOf(name) ?? 0) < secondNewest;
  const leftovers = [...incomplete.map(({ name }) => name), ...unreadable]
    .filter(isUseless)
    .slice(0, LEFTOVERS_MAX);
  const others = incomplete
    .filter(({ name, hasManifest }) => !hasManifest && !isUseless(name))
    .slice(0, LEFTOVERS_MAX - leftovers.length);
  for (const held of others)
    if ((yield* attempt(isOld(store, held, nowMs))) === true) leftovers.push(held.name);
  return leftovers;
}

function* isOld(store: PartStore, held: Held, nowMs: number | null): Coroutine<boolean> {
  const newest = yield* store.read({ name: held.name, chunk: held.lastChunk });
  const atMs = newest?.atMs ?? null;
  return atMs !== null && nowMs !== null && nowMs - atMs > LEFTOVER_MS;
}
