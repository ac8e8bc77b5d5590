/** `conclave settings` lists the fleet's settings, and resets one. */
import type { Command } from 'commander';
import { settingText } from '../../lib/setting-text.ts';
import { onFleet, type Connected } from '../fleet-connection.ts';
import { tableOf } from '../output/output.ts';
import { invalidField } from '../../domain/base/errors.ts';
import { oneOf } from '../input/values.ts';

interface Flags {
  readonly reason?: string;
}

export function addSettings(program: Command): void {
  program
    .command('settings')
    .description("list the fleet's settings with who set them, or reset one")
    .argument(
      '[action]',
      'reset: return a setting to its default, until an agent that sets it joins',
      oneOf('action', ['reset']),
    )
    .argument('[name]', 'the setting to reset, such as endedRunsMs')
    .option('--reason <text>', 'recorded in the ledger')
    .action(
      onFleet((connected, action: string | undefined, name: string | undefined, flags: Flags) =>
        action === undefined ? list(connected) : reset(connected, name, flags),
      ),
    );
}

async function list({ fleet, print }: Connected): Promise<void> {
  const view = await fleet.settings();
  const rows = view.settings.map((each) => [
    each.name,
    settingText(each),
    each.by,
    each.since === null ? null : new Date(each.since).toISOString(),
  ]);
  print(view, () => tableOf(['setting', 'value', 'set by', 'since'], rows));
}

async function reset(
  { fleet, print }: Connected,
  name: string | undefined,
  { reason }: Flags,
): Promise<void> {
  if (name === undefined) throw invalidField('name', 'is missing: say which setting to reset');
  await fleet.resetSetting(name, { reason });
  print(
    { setting: name, state: 'reset' },
    () => `${name} has its default, until an agent that sets it joins`,
  );
}
