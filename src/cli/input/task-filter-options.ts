/** The flags that select tasks, shared by `tasks`, `failures`, and the bulk changes. */
import type { Command } from 'commander';
import {
  FILTER_TEXT_MAX,
  mapTaskFilters,
  taskFilterNames,
  type TaskFilterRow,
} from '../../domain/tasks/filters.ts';
import { kebabCase } from '../../lib/snake-case.ts';
import { parsedOrThrow } from '../../domain/base/parsed.ts';
import { parseTimeBound } from '../../lib/parse/time-bound.ts';
import { addCondition } from '../../domain/tasks/where-text.ts';
import { integer, name, text, withDate, type Parser } from './values.ts';

const WHERE_HELP = `of --type whose indexed field matches, such as model=X, 'firmware<2' or 'site=["a","b"]'; repeatable`;

/** Adds a flag for each filter, and returns the command. */
export function withTaskFilters(command: Command, names = taskFilterNames): Command {
  mapTaskFilters(({ value, placeholder, help }, filter) => {
    if (!names.includes(filter)) return command;
    const flag = kebabCase(filter);
    if (value === 'flag') return command.option(`--${flag}`, `tasks ${help}`);
    const syntax = `--${flag} <${placeholder}>`;
    if (value === 'where') return command.option(syntax, `tasks ${WHERE_HELP}`, addCondition);
    if (value === 'texts')
      return command.option(syntax, `tasks ${help}`, collecting(parserOf(filter, 'text')));
    return command.option(syntax, `tasks ${help}`, parserOf(filter, value));
  });
  return command;
}

/** A single value stays a text, which a leader of the previous release takes too. */
function collecting(parse: Parser<string | number>): (given: string, earlier: unknown) => unknown {
  return (given, earlier) => (earlier === undefined ? parse(given) : [earlier, parse(given)].flat());
}

function parserOf(
  filter: string,
  kind: Exclude<TaskFilterRow['value'], 'flag' | 'texts' | 'where'>,
): Parser<string | number> {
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
