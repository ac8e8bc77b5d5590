/** `conclave propose`: asks the fleet to decide. */
import { weightings } from '../../domain/base/statuses.ts';
import type { Command } from 'commander';
import { given } from '../../domain/base/fields.ts';
import type { Weighting } from '../../domain/base/events.ts';
import { exitCodes } from '../exit-codes.ts';
import { onFleet, type Connected } from '../fleet-connection.ts';
import { remark } from '../output/terminal.ts';
import { addPeopleOptions, peopleOf, type PeopleOptions } from '../input/people-options.ts';
import { proposalText } from '../output/proposal-text.ts';
import { jsonOption, type JsonOption } from '../input/json-input.ts';
import { fraction, milliseconds, name, oneOf, repeated, text } from '../input/values.ts';

interface Options extends PeopleOptions {
  readonly description?: string;
  readonly data?: JsonOption;
  readonly quorum?: number;
  readonly timeout?: number;
  readonly weighting?: Weighting;
  readonly choice?: readonly string[];
  readonly proposer?: string;
  readonly wait?: boolean;
}

export function addPropose(program: Command): void {
  const command = program
    .command('propose')
    .description('open a proposal that the fleet votes on')
    .argument('<type>', 'proposal type', name('type', 'type'))
    .option('--description <text>', 'summary for the voters', text('description', { max: 4_096 }))
    .option('--data <json>', 'JSON, @file, or - for standard input', jsonOption('data'))
    .option(
      '--quorum <share>',
      'share of the electorate that must take part, like 0.6, 60% or 2/3 (default: 0.5)',
      fraction('quorum'),
    )
    .option(
      '--timeout <duration>',
      'voting deadline (default: 30s, or a day with --person)',
      milliseconds('timeout'),
    )
    .option(
      '--weighting <how>',
      `vote weights: ${weightings.join(', ')} (default: equal)`,
      oneOf('weighting', weightings),
    );
  addPeopleOptions(command)
    .option(
      '--choice <text>',
      'one of the options that the panel chooses from; may be repeated',
      repeated(text('choice', { max: 255 })),
    )
    .option('--proposer <name>', 'name of the proposer (default: client)', name('proposer', 'person'))
    .option('--wait', 'wait for the decision, and print it; exit code 1 unless approved')
    .addHelpText(
      'after',
      '\nTo set the request timeout, put --timeout before the command: conclave --timeout 5s propose …',
    )
    .action(onFleet(propose));
}

async function propose({ fleet, shared, print }: Connected, type: string, options: Options): Promise<void> {
  const { description, data, quorum, timeout, weighting, proposer, wait = false } = options;
  const input = {
    type,
    ...given({
      description,
      data: data?.value,
      quorum,
      timeoutMs: timeout,
      weighting,
      choices: options.choice,
      proposer,
    }),
    ...peopleOf(options),
  };
  const id = await fleet.openProposal(input);
  if (!wait) {
    print({ id }, () => id);
    return;
  }
  if (!shared.isJson) remark(`proposal ${id} is open`);
  const result = await fleet.decision(id);
  if (!result.approved) process.exitCode = exitCodes.failed;
  print(result, () => proposalText(result.proposal));
}
