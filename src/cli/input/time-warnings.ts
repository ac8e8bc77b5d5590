/** Warns of a date without an offset. Every command reads it as UTC, while its user may mean the machine's zone. */
import type { Command } from 'commander';
import { lacksOffset, localTimeText, parseLocalTime, systemZone } from '../../lib/parse/local-time.ts';

const typed = new WeakMap<Command, (readonly [flag: string, text: string])[]>();

/** Records the text of the command's `<time>` options, which their parsers replace. */
export function watchTimes(command: Command): void {
  const times: (readonly [string, string])[] = [];
  typed.set(command, times);
  for (const option of command.options)
    if (option.flags.endsWith('<time>'))
      command.on(`option:${option.name()}`, (text: string) => times.push([option.name(), text.trim()]));
}

export function timeWarningsOf(command: Command): string[] {
  if (command.getOptionValue('timezone') !== undefined) return [];
  return (typed.get(command) ?? []).flatMap(([flag, text]) => {
    if (!lacksOffset(text)) return [];
    const zone = systemZone();
    const [local, utc] = [zone, 'UTC'].map((each) => parseLocalTime(text, { now: 0, zone: each }));
    if (local?.ok !== true || utc?.ok !== true || local.value === utc.value) return [];
    return [`--${flag} ${text} is read as UTC; for ${zone}, write ${localTimeText(local.value, zone)}`];
  });
}
