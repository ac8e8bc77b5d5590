/**
 * The nats-server versions that Conclave supports, and those on which it guarantees durability
 * (docs/internals/failure-modes.md).
 */
import { ConclaveError } from '../../domain/base/errors.ts';

/** Older servers lack what the ledger needs. */
export const oldestVersion = '2.10.0';
/**
 * Earlier releases compact a stream without fsync, whatever `sync_interval` says, and compaction is how the ledger is
 * shortened. The fix was released in two lines, so 2.15.0 is not durable although 2.14.8 is.
 */
const workflowFrom = '2.15.1';
const durableBackport = { from: '2.14.8', before: '2.15.0' };
/** The durable releases, for messages. */
export const durableVersions = `${workflowFrom} or newer (in 2.14: ${durableBackport.from} or newer)`;

/** Whether this release keeps what it has acknowledged. A pre-release of a fixed release may lack the fix. */
export function isDurableVersion(version: string): boolean {
  const hasFixOf = (floor: string): boolean =>
    isAtLeast({ version, floor }) && !version.replace(/^v/, '').startsWith(`${floor}-`);
  if (hasFixOf(workflowFrom)) return true;
  return hasFixOf(durableBackport.from) && !isAtLeast({ version, floor: durableBackport.before });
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
      `upgrade it, preferably to ${durableVersions}`,
  );
}

export function isVersion(text: string): boolean {
  return /^v?\d+\.\d+\.\d+/.test(text);
}

function numbersOf(version: string): number[] {
  return version.replace(/^v/, '').replace(/-.*$/, '').split('.').map(Number);
}
