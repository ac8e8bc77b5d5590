/** Which settings belong to the fleet, and how its stored values combine with those that a process was given. */
import { introducedIn } from '../../migrations/old-formats.ts';
import type { FleetState } from '../base/state.ts';
import type { SettingValues } from './settings-model.ts';
import { chosenSettings, defaultSettings, readSettings, type Settings } from './settings.ts';

/** These depend on the host, its connection or its release, and so are never stored. */
const processSettings: ReadonlySet<string> = new Set<keyof Settings>([
  'appendResignReplicatedMs',
  'appendTimeoutMs',
  'cacheBytesMax',
  'formatMax',
  'leadNearLedger',
  'leaderSilenceMs',
  'leaveGraceMs',
  'probeIntervalMs',
  'warmBytesMax',
]);

type Given = Readonly<Partial<Record<string, unknown>>>;

export function isFleetSetting(name: string): name is keyof Settings {
  return Object.hasOwn(defaultSettings, name) && !processSettings.has(name);
}

/** The fleet's settings among these valid ones. */
export function fleetPartOf(given: Given): SettingValues {
  const chosen = Object.entries(chosenSettings(given));
  return Object.fromEntries(
    chosen.flatMap(([name, value]) =>
      isFleetSetting(name) && value !== undefined ? [[name, Number(value)]] : [],
    ),
  );
}

export function processPartOf(given: Given): Given {
  return Object.fromEntries(Object.entries(chosenSettings(given)).filter(([name]) => !isFleetSetting(name)));
}

export function storedValuesOf({ settings }: Pick<FleetState, 'settings'>): SettingValues {
  return fleetPartOf(Object.fromEntries(settings.map(({ name, value }) => [name, value])));
}

const resolved = new WeakMap<FleetState['settings'], Settings>();

/** The fleet's settings as any reader knows them. Undefined in a format that does not store them. */
export function storedSettingsOf(state: Pick<FleetState, 'format' | 'settings'>): Settings | undefined {
  if (state.format < introducedIn.settings) return undefined;
  const settings = resolved.get(state.settings) ?? readSettings(storedValuesOf(state)).settings;
  resolved.set(state.settings, settings);
  return settings;
}
