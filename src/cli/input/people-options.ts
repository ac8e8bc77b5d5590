/** The options with which `submit` and `propose` require approval by named people or a panel. */
import type { Command } from 'commander';
import { given } from '../../domain/base/fields.ts';
import type { PanelInput, PeopleInput } from '../../index.ts';
import { integer, list, name } from './values.ts';

export interface PeopleOptions extends PanelInput {
  readonly person?: readonly string[];
  readonly team?: readonly string[];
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
    .option('--team <name>', 'a team whose members may approve; may be repeated', list(name('team', 'team')))
    .option(
      '--approvals <n>',
      'how many people must approve (default: all); with --team, how many members (default: 1)',
      integer('approvals', { min: 1 }),
    )
    .option('--agents', "with --person or --team: also require the agents' approval")
    .option(
      '--panel <capability>',
      'let a panel decide instead of all agents; each capability is one seat; may be repeated',
      list(name('panel', 'type')),
    )
    .option('--needs <n>', 'how many seats must approve (default: a majority)', integer('needs', { min: 1 }))
    .option('--distinct', 'no agent fills two seats of the panel (default)')
    .option('--no-distinct', 'an agent may fill several seats');
}

export function peopleOf({
  person,
  team,
  approvals,
  agents,
  panel,
  needs,
  distinct,
}: PeopleOptions): PeopleInput & PanelInput {
  return given({ people: person, teams: team, approvals, agents, panel, needs, distinct });
}
