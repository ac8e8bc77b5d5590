/** The settings that electable agents have given. Only decisions read them; `apply` depends on no setting. */
import { defineModel } from '../base/feature-model.ts';
import { column, rowOf } from '../base/rows.ts';

/** Settings by name, with switches as 1 or 0. */
export type SettingValues = Readonly<Record<string, number>>;

export interface StoredSetting {
  readonly name: string;
  readonly value: number;
  /** The agent that gave the value, and the ledger time at which it joined. */
  readonly by: string;
  readonly since: number;
}

export interface SettingEvents {
  /** One event has all values of a join, because they may be valid only together. */
  'settings.given': { readonly settings: SettingValues; readonly by: string; readonly since: number };
  /** `id` is the name of the setting. */
  'settings.reset': { readonly id: string; readonly by?: string; readonly reason?: string };
}

export interface SettingsState {
  /** Replaced with each change. */
  settings: readonly StoredSetting[];
}

const settingRow = rowOf<StoredSetting>('a setting', {
  name: column.text(),
  value: column.number,
  by: column.text(),
  since: column.number,
});

export const settingsModel = defineModel<SettingEvents, SettingsState>()({
  events: {
    'settings.given': {
      about: 'settings',
      kind: null,
      describe: ({ settings, by }) => ({
        tone: 'plain',
        text: `${by} changed the fleet's settings`,
        detail: Object.entries(settings)
          .map(([name, value]) => `${name}: ${value}`)
          .join(', '),
      }),
    },
    'settings.reset': {
      about: 'settings',
      kind: null,
      describe: ({ id, reason }) => ({
        tone: 'plain',
        text: `setting ${id} was reset`,
        detail: reason ?? null,
      }),
    },
  },
  state: { settings: { ...column.rows(settingRow), initial: () => [], copy: (settings) => settings } },
});
