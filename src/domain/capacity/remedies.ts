/** Words the remedies that name a setting, so that none advises raising one which is at its maximum. */
import { defaultSettings, type Settings } from '../settings/settings.ts';
import { KEPT_BYTES_MAX, mebibytes, settingsWithin } from './ledger-size.ts';

export const CAPACITY_FOR_KEYS =
  'enlarge the value stream with `nats stream edit`, so that the archive holds more keys';

export interface LimitsInForce {
  /** One that is not known counts as its default. */
  readonly settings: Partial<Settings>;
  /** The byte limit of the ledger's stream. Default: one that lowers no setting. */
  readonly ledgerBytesMax?: number | undefined;
}

/** The value above which a setting is refused, lowered or without effect. A setting that is not listed has no maximum. */
const maxima: {
  readonly [Name in keyof Settings]?: (settings: Settings, ledgerBytesMax: number | undefined) => number;
} = {
  keptBytesMax: (_, ledgerBytesMax) => settingsWithin(defaultSettings, ledgerBytesMax).keptBytesMax,
  endedRunsBytesMax: ({ keptBytesMax }) => keptBytesMax,
};

/** `otherwise`, and the advice to raise the setting if that can help. */
export function orRaise(otherwise: string, setting: keyof Settings, limits: LimitsInForce): string {
  const settings = { ...defaultSettings, ...limits.settings };
  const maximum = maxima[setting]?.(settings, limits.ledgerBytesMax);
  if (maximum === undefined) return `${otherwise}, or raise ${setting}`;
  if (settings[setting] < maximum) return `${otherwise}, or raise ${setting}, up to ${mebibytes(maximum)}`;
  if (setting !== 'keptBytesMax') return orRaise(otherwise, 'keptBytesMax', limits);
  return maximum < KEPT_BYTES_MAX
    ? `${otherwise}, or enlarge the ledger and the snapshot stream to 1 GiB, since their size limits ${setting}`
    : `${otherwise}, or use several fleets, since ${setting} is at its maximum`;
}
