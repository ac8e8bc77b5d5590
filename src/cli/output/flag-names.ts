/** The fleet and the SDK name options as a program passes them. Whoever has typed a command knows them as its flags. */
import type { Command } from 'commander';
import type { Problem } from '../../domain/base/errors.ts';

/** Other errors may quote what a handler has thrown. */
const aboutRequests: ReadonlySet<string> = new Set(['INVALID', 'CONFLICT', 'NOT_FOUND']);
/** A name in backticks, or a whole word in camel case. A plain word may be prose. */
const optionName = /`([a-z][A-Za-z]*)`|(?<!\S)[a-z]+(?:[A-Z][a-z]+)+(?![^\s,;:)])/g;

/** The message, with each of the command's options named by its flag. Text that the user has typed stays as it is. */
export function withFlags({ code, message }: Problem, command: Command, typed: readonly string[]): string {
  if (!aboutRequests.has(code)) return message;
  return message.replaceAll(optionName, (word: string, quoted: string | undefined) => {
    const name = quoted ?? word;
    if (typed.some((each) => !each.startsWith('--') && each.includes(name) && each !== command.name()))
      return word;
    // A flag takes a duration with its unit, and `--key` is the idempotency key.
    const attribute = name === 'idempotencyKey' ? 'key' : name.replace(/Ms$/, '');
    return command.options.find((each) => each.attributeName() === attribute)?.long ?? word;
  });
}
