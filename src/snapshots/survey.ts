/**
 * Who is complete in the store of snapshots, and which of the others may be removed.
 *
 * Invariants:
 * - A snapshot is complete when its manifest and every chunk of it are there, whatever its age.
 * - An incomplete one is a leftover only when no writer can be at work on it, or its work is of no use any more.
 */
import type { LoadOutcome, StoredSnapshot } from '../ports.ts';
import { attempt, inLanes, type Steps } from '../steps.ts';
import { chunkCount, decodeManifest, type Manifest } from './manifest.ts';
import { LANES, sequenceOf, type PartStore, type SnapshotPart } from './parts.ts';

/** Far more than a save may take: an incomplete snapshot that has not changed for so long has no living writer. */
const LEFTOVER_MS = 600_000;
/** How many incomplete snapshots one save removes, or looks into for their age; the next one goes on. */
const LEFTOVERS_MAX = 32;

/** What the store holds under one name. */
interface Held {
  readonly name: string;
  readonly hasManifest: boolean;
  /** How many different chunks. */
  readonly chunks: number;
  /** The highest index among them; -1 without any. */
  readonly lastChunk: number;
}

interface Survey {
  /** By sequence, then name. */
  readonly complete: readonly StoredSnapshot[];
  readonly incomplete: readonly Held[];
  /** The broker's wall clock, milliseconds; null when it does not say. */
  readonly nowMs: number | null;
}

type ManifestRead =
  | { readonly kind: 'manifest'; readonly manifest: Manifest }
  | Extract<LoadOutcome, { kind: 'missing' | 'corrupt' }>;

export function* readManifest(store: PartStore, name: string): Steps<ManifestRead> {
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

export function* surveySnapshots(store: PartStore): Steps<Survey> {
  const { parts, nowMs } = yield* store.find();
  const complete: StoredSnapshot[] = [];
  const incomplete: Held[] = [];
  yield* inLanes(byName(parts).values(), LANES, function* (held) {
    const read = held.hasManifest ? yield* readManifest(store, held.name) : null;
    // Listed and then not found: it is being dropped, or a broker that lags has answered. It may be complete.
    if (read?.kind === 'missing') return;
    if (read?.kind === 'manifest' && isWhole(held, read.manifest)) {
      const { sequence, bytes, hash } = read.manifest;
      complete.push({ name: held.name, sequence, bytes, hash });
    } else incomplete.push(held);
  });
  complete.sort((a, b) => a.sequence - b.sequence || (a.name < b.name ? -1 : 1));
  return { complete, incomplete, nowMs };
}

/** The names of what may be removed. Without the broker's times, nothing is ever old. */
export function* leftoversOf(store: PartStore, { complete, incomplete, nowMs }: Survey): Steps<string[]> {
  const secondNewest = complete.at(-2)?.sequence ?? 0;
  const isUseless = ({ name }: Held): boolean => (sequenceOf(name) ?? 0) < secondNewest;
  const leftovers = incomplete.filter(isUseless).slice(0, LEFTOVERS_MAX);
  const others = incomplete.filter((held) => !isUseless(held)).slice(0, LEFTOVERS_MAX - leftovers.length);
  for (const held of others) if ((yield* attempt(isOld(store, held, nowMs))) === true) leftovers.push(held);
  return leftovers.map(({ name }) => name);
}

function* isOld(store: PartStore, held: Held, nowMs: number | null): Steps<boolean> {
  const newest = yield* store.read({ name: held.name, chunk: held.hasManifest ? null : held.lastChunk });
  const atMs = newest?.atMs ?? null;
  return atMs !== null && nowMs !== null && nowMs - atMs > LEFTOVER_MS;
}
