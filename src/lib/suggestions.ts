/** Builds suggested commands, and adapts those in messages to the fleet in use. */

const fleetCommands =
  'agents?|cancel|doctor|drain|elect|events|explain|failures|history|limits?|lower-version|output|pause|proposals?|propose|remove|replay|resume|retire|retry|run-schedule|schedules?|send|serve|statecharts|status|submit|tasks?|types|unschedule|verify|vote|watch';
/** A command ends at a backtick, a semicolon or the next command. */
const suggestion = new RegExp(
  String.raw`\bconclave (?:${fleetCommands})\b(?! --help)(?!(?:(?!conclave )[^\x60;])* --fleet )`,
  'g',
);

/** Adds `--fleet` to each suggested command that lacks it. Without it, the command would act on the default fleet. */
export function withFleetOption(message: string, fleet: string): string {
  if (fleet === 'default') return message;
  return message.replaceAll(suggestion, (command) => `${command} --fleet ${fleet}`);
}

/** Quotes a value for a POSIX shell. */
export function shellQuoted(text: string): string {
  return /^[\w.,:@/+-]+$/.test(text) ? text : `'${text.replaceAll("'", `'\\''`)}'`;
}
