/** The flags that select tasks, shared by `tasks`, `failures`, `cancel` and `retry`. */
import type { Command } from 'commander';
import { FILTER_TEXT_MAX, mapTaskFilters, type TaskFilterRow } from '../../domain/tasks/filters.ts';
import { kebabCase } from '../../lib/snake-case.ts';
import { parsedOrThrow } from '../../domain/base/parsed.ts';
import { parseTimeBound } from '../../lib/parse/time-bound.ts';
import { invalidField } from '../../domain/base/errors.ts';
import { integer, name, text, withDate, type Parser } from './values.ts';

/** Adds a flag for each filter, and returns the command. */
export function withTaskFilters(command: Command): Command {
  mapTaskFilters(({ value, placeholder, help }, filter) => {
    const flag = kebabCase(filter);
    if (value === 'flag') return command.option(`--${flag}`, `tasks ${help}`);
    return command.option(
      `--${flag} <${placeholder}>`,
      `tasks ${help}`,
      filter === 'tag' ? oneTag : parserOf(filter, value),
    );
  });
  return command;
}

/** `submit` takes `--tag` several times. If the last one won here, a bulk change would select more than was meant. */
function oneTag(given: string, earlier: unknown): string | number {
  if (earlier !== undefined) throw invalidField('tag', 'can be given only once in a filter');
  return parserOf('tag', 'text')(given);
}

function parserOf(filter: string, kind: Exclude<TaskFilterRow['value'], 'flag'>): Parser<string | number> {
  if (kind === 'version') return integer(filter, { min: 1 });
  if (kind === 'text') return text(filter, { min: 1, max: FILTER_TEXT_MAX });
  if (kind !== 'time') return name(filter, kind);
  // Only checked here: the leader subtracts a duration from its own time.
  return (given) => {
    const bound = withDate(filter, given);
    parsedOrThrow(filter, parseTimeBound(bound, 0));
    return bound;
  };
}
