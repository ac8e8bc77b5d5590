/** The fleet's settings, each with the agent that gave it. */
import type { FleetState } from '../../../domain/base/state.ts';
import { settingNotes, userSettings } from '../../../domain/settings/setting-notes.ts';
import type { Settings } from '../../../domain/settings/settings.ts';
import { isFleetSetting } from '../../../domain/settings/stored-settings.ts';
import type { SettingsView } from '../../../wire/messages/settings.ts';

/** Empty if the reader does not know `inForce`. */
export function settingsView(state: FleetState, inForce: Settings | undefined): SettingsView {
  if (inForce === undefined) return { settings: [], areStored: false };
  const stored = new Map(state.settings.map((each) => [each.name, each]));
  const names = new Set([...Object.values(userSettings).flat(), ...stored.keys()]);
  const settings = [...names].filter(isFleetSetting).map((name) => {
    const { by = null, since = null } = stored.get(name) ?? {};
    return { name, value: inForce[name], unit: settingNotes[name].unit, by, since };
  });
  return { settings, areStored: true };
}
