/** Schemas for the fleet's stored settings. */
import { Type } from '../validation/schema.ts';
import { Closed, type Shown } from '../views/views.ts';
import { Text } from './fields.ts';
import { RemoveSourceSchema } from './admin.ts';

/** The stored values, as the leader tells them to agents. */
export const SettingValuesSchema = Type.Record(Type.String(), Type.Number());

export const SettingsQuerySchema = Closed({ settings: Type.Literal(true) });

const { reason, key } = RemoveSourceSchema.properties;
export const ResetSettingSchema = Closed({ setting: Text(64), reason, key });

const SettingViewSchema = Closed({
  name: Type.String({ description: 'as in the option `settings`' }),
  value: Type.Number({ description: 'the value in force; a switch is 1 or 0' }),
  unit: Type.String({ description: 'what the value counts' }),
  by: Type.Union([Type.String(), Type.Null()], { description: 'the agent that gave it; null for a default' }),
  since: Type.Union([Type.Number(), Type.Null()], { description: 'when that agent joined' }),
});

export const SettingsViewSchema = Closed({
  settings: Type.Array(SettingViewSchema, {
    description: 'the settings that are meant for users, and any other that has a stored value',
  }),
  areStored: Type.Boolean({
    description: 'false for a ledger from before format 10, which stores none',
  }),
});
export type SettingsView = Shown<typeof SettingsViewSchema>;
