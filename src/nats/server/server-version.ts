/**
 * The nats-server versions that Conclave supports, and those on which it guarantees durability
 * (docs/internals/failure-modes.md).
 */
import { ConclaveError } from '../../domain/base/errors.ts';

/** Older servers lack what the ledger needs. */
export const oldestVersion = '2.10.0';

/** The first releases with a fix: from 2.15 on, and in 2.14. */
interface Fix {
  readonly from: string;
  readonly backport: string;
}

/** Earlier releases compact a stream without fsync, whatever `sync_interval` says, and compaction is how the ledger is shortened. */
const syncedCompaction: Fix = { from: '2.15.1', backport: '2.14.8' };
/** Earlier releases sync a stream's new block but not its directory entry, so the file system decides whether it survives a power cut. */
const syncedDirectories: Fix = { from: '2.15.4', backport: '2.14.11' };

/** The releases that messages advise. */
export const recommendedVersions = `${syncedDirectories.from} or newer (in 2.14: ${syncedDirectories.backport} or newer)`;

/** Whether this release syncs the data that it has acknowledged. */
export function isDurableVersion(version: string): boolean {
  return hasFix(version, syncedCompaction);
}

export function isRecommendedVersion(version: string): boolean {
  return hasFix(version, syncedDirectories);
}

/** A pre-release of a fixed release may lack the fix. */
function hasFix(version: string, { from, backport }: Fix): boolean {
  const floor = isAtLeast({ version, floor: '2.15.0' }) ? from : backport;
  return isAtLeast({ version, floor }) && !version.replace(/^v/, '').startsWith(`${floor}-`);
}

/** Compares `major.minor.patch`, ignoring a pre-release suffix such as `-beta.1`. */
export function isAtLeast(compared: { readonly version: string; readonly floor: string }): boolean {
  const version = numbersOf(compared.version);
  const floor = numbersOf(compared.floor);
  const firstDifference = version.map((part, index) => part - (floor[index] ?? 0)).find((sign) => sign !== 0);
  return (firstDifference ?? 0) >= 0;
}

/** Returns null if the version is new enough, missing or cannot be parsed. */
export function tooOld(where: string, version: string | undefined): ConclaveError | null {
  if (version === undefined || !isVersion(version)) return null;
  if (isAtLeast({ version, floor: oldestVersion })) return null;
  return new ConclaveError(
    'NATS_TOO_OLD',
    `the NATS server at ${where} has version ${version}, and the ledger needs ${oldestVersion} or newer; ` +
      `upgrade it, preferably to ${recommendedVersions}`,
  );
}

export function isVersion(text: string): boolean {
  return /^v?\d+\.\d+\.\d+/.test(text);
}

function numbersOf(version: string): number[] {
  return version.replace(/^v/, '').replace(/-.*$/, '').split('.').map(Number);
}
