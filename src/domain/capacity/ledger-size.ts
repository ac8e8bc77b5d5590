/**
 * The byte limit of the ledger's stream, and the retention and snapshot policy that follows from it. The snapshot stream
 * has the same limit.
 */
import { defaultSettings, type Settings } from '../settings/settings.ts';

export const MIB = 1024 ** 2;
/** Limit of a new ledger, if the account has space. */
export const LEDGER_BYTES_DEFAULT = 1024 * MIB;
/** Smallest supported limit. Below it, a single proposal of the maximum size would not be retained. */
export const LEDGER_BYTES_MIN = 16 * MIB;

/** Size relative to the default, at most 1. An unknown limit counts as the default. */
function scaleOf(ledgerBytesMax = LEDGER_BYTES_DEFAULT): number {
  return Math.min(1, Math.max(ledgerBytesMax, LEDGER_BYTES_MIN) / LEDGER_BYTES_DEFAULT);
}

/** A state of up to this size is saved at the configured intervals. */
const STRETCH_BYTES = 32 * MIB;
const STRETCH_MAX = 4;
/** A purge lags up to three intervals behind, and must come before the ledger is full. */
const INTERVAL_SHARE_MAX = 0.25;

/** The factor, from 1 to 4, by which the intervals between snapshots grow for a state of this size. */
export function snapshotStretch(keptBytes: number): number {
  return Math.min(STRETCH_MAX, Math.max(1, keptBytes / STRETCH_BYTES));
}

/** Bytes of entries after which a snapshot is due. */
export function snapshotIntervalBytes(
  { snapshotBytes }: Pick<Settings, 'snapshotBytes'>,
  ledgerBytesMax: number | undefined,
  keptBytes = 0,
): number {
  const scale = scaleOf(ledgerBytesMax);
  const bytes = scale === 1 ? snapshotBytes : Math.min(snapshotBytes, defaultSettings.snapshotBytes * scale);
  const bytesMax = INTERVAL_SHARE_MAX * (ledgerBytesMax ?? LEDGER_BYTES_DEFAULT);
  return Math.max(bytes, Math.min(bytes * snapshotStretch(keptBytes), bytesMax));
}

/** Bytes after which the leader shortens a small ledger at once: a burst can fill it between two periodic checks. */
export function burstBytes(ledgerBytesMax: number): number {
  return scaleOf(ledgerBytesMax) === 1
    ? Infinity
    : 2 * snapshotIntervalBytes(defaultSettings, ledgerBytesMax);
}

/** The highest `keptBytesMax`. With the reserve of a full fleet, a larger state would not fit into a snapshot of 256 MiB. */
export const KEPT_BYTES_MAX = 192 * MIB;

/** Lowers `keptBytesMax` and its shares, so that the state fits into a snapshot, and three snapshots into the snapshot stream. */
export function settingsWithin(given: Settings, ledgerBytesMax: number | undefined): Settings {
  const settings = withinSnapshot(given);
  const scale = scaleOf(ledgerBytesMax);
  const share = scale === 1 ? 1 : (defaultSettings.keptBytesMax * scale) / settings.keptBytesMax;
  if (share >= 1) return settings;
  return {
    ...settings,
    keptBytesMax: Math.round(settings.keptBytesMax * share),
    endedTasksBytesMax: Math.round(settings.endedTasksBytesMax * share),
    endedRunsBytesMax: Math.round(settings.endedRunsBytesMax * share),
    decidedProposalsBytesMax: Math.round(settings.decidedProposalsBytesMax * share),
  };
}

function withinSnapshot(settings: Settings): Settings {
  if (settings.keptBytesMax <= KEPT_BYTES_MAX) return settings;
  return {
    ...settings,
    keptBytesMax: KEPT_BYTES_MAX,
    endedTasksBytesMax: Math.min(settings.endedTasksBytesMax, defaultSettings.endedTasksBytesMax),
    decidedProposalsBytesMax: Math.min(
      settings.decidedProposalsBytesMax,
      defaultSettings.decidedProposalsBytesMax,
    ),
  };
}

/** The warning for a `keptBytesMax` that was chosen and cannot be used, or null. */
export function loweredLimitText(settings: Settings, ledgerBytesMax: number | undefined): string | null {
  const { keptBytesMax } = settingsWithin(settings, ledgerBytesMax);
  if (keptBytesMax === settings.keptBytesMax || settings.keptBytesMax === defaultSettings.keptBytesMax)
    return null;
  const why =
    keptBytesMax === KEPT_BYTES_MAX
      ? 'a larger state would not fit into a snapshot; use several fleets'
      : `the ledger has only ${mebibytes(ledgerBytesMax ?? 0)} (ledgerBytesMax)`;
  return `settings.keptBytesMax is lowered from ${settings.keptBytesMax} to ${keptBytesMax}: ${why}`;
}

/** For messages: `128 MiB`, rounded down. */
export function mebibytes(bytes: number): string {
  return `${Math.floor(bytes / MIB)} MiB`;
}

export function oversizedStateText(bytes: number, bytesMax: number): string {
  return `the state is too large for a snapshot: it has ${bytes} bytes, and the limit is ${bytesMax}`;
}
