/**
 * The public settings: those that the runtime reads, plus those of 0.1.0 that are accepted and have no effect. The latter tuned
 * elections and retransmission, which now have fixed or derived timings.
 */
import { invalidFields } from '../domain/base/errors.ts';
import {
  defaultSettings,
  retentionOfRuns,
  settingsFrom,
  type Settings,
  type Switch,
} from '../domain/settings/settings.ts';
import { warnOnce, type WarningLog } from './deprecation.ts';

/** With their defaults in 0.1.0. */
export const ignoredSettings = {
  /** @deprecated Has no effect. */
  inboxSilenceMs: 3_000,
  /** @deprecated Has no effect. */
  candidacyDelayMs: 100,
  /** @deprecated Has no effect. */
  answerWindowMs: 250,
  /** @deprecated Has no effect. */
  claimWindowMs: 1_000,
  /** @deprecated Has no effect. */
  campaignBackoffMs: 250,
  /** @deprecated Has no effect. */
  campaignBackoffMsMax: 30_000,
  /** @deprecated Has no effect: the time follows from `appendTimeoutMs`. */
  appendResignMs: 5_000,
  /** @deprecated Has no effect. */
  handoverPatienceMs: 1_000,
  /** @deprecated Has no effect. */
  resendMs: 500,
};

/** A program of an earlier release that lists every setting lacks these. */
const added = [
  'warmBytesMax',
  'excludeAfterFailures',
  'groupsShareSlots',
  'lastRetryWaits',
  'leadNearLedger',
  'limitGraceMs',
  'replacementsOvertake',
  'cleanupsWait',
  'carefulBalance',
  'daemonProbationMs',
  'sourceWaitMs',
  'unlistedAgentsResume',
] as const;
type Added = (typeof added)[number];

/** Every setting that a program may name. See docs/reference/limits.md. */
type PublicSettings = Omit<Settings, Added> & {
  readonly [Name in keyof Pick<Settings, Added>]?: SettingValue<Name>;
} & Readonly<typeof ignoredSettings>;
/** Settings that are left out have their defaults. */
export type GivenPublicSettings = {
  readonly [Name in keyof PublicSettings]?: SettingValue<Name> | undefined;
};
/** The settings without the switches, for programs that take every setting for a number. */
export type NumericSettings = Omit<PublicSettings, Switch>;
/** Settings that are left out have their defaults. `SettingsWithSwitches` also has those that are true or false. */
export type GivenNumericSettings = Omit<GivenPublicSettings, Switch>;
type SettingValue<Name> = Name extends Switch ? boolean | number : number;

export const publicDefaults: Omit<Settings, Switch> & Readonly<typeof ignoredSettings> = {
  ...defaultSettings,
  ...ignoredSettings,
};

type Given = Readonly<Partial<Record<string, unknown>>>;

export function isIgnoredSetting(name: string): boolean {
  return Object.hasOwn(ignoredSettings, name);
}

export function ignoredSettingText(name: string): string {
  return `settings.${name} is deprecated and has no effect; remove it`;
}

/** The settings that the runtime reads, with defaults. Throws `INVALID`, which names every wrong one. */
export function effectiveSettings(given: Given = {}): Settings {
  const entries = Object.entries(given).filter(([, value]) => value !== undefined);
  const wrong = entries.filter(([name, value]) => isIgnoredSetting(name) && !isPositive(value));
  if (wrong.length > 0)
    throw invalidFields(
      wrong.map(([name]) => ({ field: `settings.${name}`, message: 'must be a number above 0' })),
    );
  return settingsFrom(
    Object.fromEntries(entries.filter(([name]) => !isIgnoredSetting(name) && !isSpreadDefault(name, given))),
  );
}

/** Whether the program has given this setting a value that overrides its derived default. */
export function isChosen(name: keyof Settings, given: Given = {}): boolean {
  return given[name] !== undefined && !isSpreadDefault(name, given);
}

/** A program that spreads `defaultSettings` has not chosen these values, and is not warned. */
export function warnOfIgnoredSettings(log: WarningLog, given: Given = {}): void {
  const names = Object.keys(ignoredSettings) as (keyof typeof ignoredSettings)[];
  for (const name of names) {
    if (given[name] === undefined || (isSpread(given) && given[name] === ignoredSettings[name])) continue;
    warnOnce(log, `settings.${name}`, ignoredSettingText(name));
  }
}

/**
 * In 0.2.0, `{ ...defaultSettings, keptBytesMax }` did not name the settings that follow from another one. Now it does, and they
 * must still follow.
 */
function isSpreadDefault(name: string, given: Given): boolean {
  if (given[name] !== defaultSettings[name as keyof Settings]) return false;
  // The limits of runs follow only a limit of tasks that the program has changed.
  if (Object.entries(retentionOfRuns).flat().includes(name) && isSpread(given)) return true;
  // Likewise, `warmBytesMax` follows only a changed value of the other two.
  if (['coldAfterMs', 'warmBytes', 'warmBytesMax'].includes(name)) return isSpread(given);
  // Either release may be meant, so keep proposals for the longer of the two times.
  if (name === 'decidedProposalsMs') return Number(given['endedTasksMs']) > defaultSettings.endedTasksMs;
  return ['endedTasksBytesMax', 'decidedProposalsBytesMax', 'retryBackoffMsMax'].includes(name);
}

function isSpread(given: Given): boolean {
  return Object.keys(publicDefaults).every((name) => name in given || added.includes(name as Added));
}

function isPositive(value: unknown): boolean {
  return typeof value === 'number' && Number.isFinite(value) && value > 0;
}
