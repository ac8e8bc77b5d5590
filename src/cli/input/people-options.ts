/** The options with which `submit` and `propose` require approval by named people. */
import type { Command } from 'commander';
import { given } from '../../domain/base/fields.ts';
import type { PeopleInput } from '../../index.ts';
import { integer, list, name } from './values.ts';

export interface PeopleOptions {
  readonly person?: readonly string[];
  readonly approvals?: number;
  readonly agents?: boolean;
}

export function addPeopleOptions(command: Command): Command {
  return command
    .option(
      '--person <name>',
      'a person who must approve, instead of the agents; may be repeated',
      list(name('person', 'person')),
    )
    .option(
      '--approvals <n>',
      'how many of the people must approve (default: all)',
      integer('approvals', { min: 1 }),
    )
    .option('--agents', "also require the agents' approval");
}

export function peopleOf({ person, approvals, agents }: PeopleOptions): PeopleInput {
  return given({ people: person, approvals, agents });
}
