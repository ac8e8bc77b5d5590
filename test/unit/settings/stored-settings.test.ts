/** What a join does to the stored settings. */
import { expect, test } from 'vitest';
import { decideJoin } from '../../../src/domain/members/decide-members.ts';
import { defaultSettings } from '../../../src/domain/settings/settings.ts';
import { storedSettingsOf, storedValuesOf } from '../../../src/domain/settings/stored-settings.ts';
import { accept, agent, Harness, life, profileOf } from '../support/harness.ts';

const join = (fleet, id, settings) =>
  accept(
    decideJoin(fleet, {
      id: agent(id),
      incarnation: life(`${id}-1`),
      profile: profileOf({ electable: true }),
      announcements: [],
      settings,
    }),
  );

test('a join that is repeated for a lost reply leaves a newer value', () => {
  const fleet = new Harness();
  join(fleet, 'old', { maxRetries: 1, quorum: 0.9 });
  join(fleet, 'new', { maxRetries: 2 });
  join(fleet, 'old', { maxRetries: 1, quorum: 0.9 });
  expect(storedValuesOf(fleet.state)).toEqual({ maxRetries: 2, quorum: 0.9 });
});

test('a stored setting that no longer exists is ignored, and stops no join', () => {
  const fleet = new Harness();
  fleet.emit({ type: 'settings.given', settings: { carefulBalance: 1 }, by: 'old', since: fleet.at });
  join(fleet, 'new', { maxRetries: 2 });
  expect(storedSettingsOf(fleet.state)).toEqual({ ...defaultSettings, maxRetries: 2 });
});
