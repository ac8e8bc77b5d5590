/** `conclave source seek` and `conclave source remove`. `status` shows the sources, and `pause` takes `type:NAME`. */
import type { Command } from 'commander';
import { invalidField } from '../../domain/base/errors.ts';
import { parseInteger } from '../../lib/parse/number.ts';
import { quoted } from '../../lib/parse/parsed.ts';
import { withFleet, type Connected } from '../fleet-connection.ts';
import { name, oneOf } from '../input/values.ts';
import { printWarnings } from '../output/terminal.ts';

type SeekTarget = 'first' | 'new' | number;

interface Options {
  readonly reason?: string;
}

const POSITIONS = 'first, new, or the next sequence to read';
const help = `
A seek also restarts a source that has stopped. Seeking back repeats messages, and seeking ahead skips them.
Remove a source after you have taken it out of the agents' code. Neither action changes the stream.`;

export function addSource(program: Command): void {
  program
    .command('source')
    .description("move a source's position in its stream, or forget the source")
    .argument('<action>', 'seek or remove', oneOf('action', ['seek', 'remove']))
    .argument('<name>', 'name of the source', name('name', 'type'))
    .argument('[position]', `for seek: ${POSITIONS}`, positionOf)
    .option('--reason <text>', 'reason to record in the ledger')
    .addHelpText('after', help)
    .action(function (action: string, source: string, to: SeekTarget | undefined, { reason }: Options) {
      if (action === 'seek' && to === undefined) throw invalidField('position', `is required: ${POSITIONS}`);
      if (action === 'remove' && to !== undefined) throw invalidField('position', 'is only for seek');
      return withFleet(this, (connected) =>
        to === undefined ? remove(connected, source, reason) : seek(connected, source, to, reason),
      );
    });
}

function positionOf(text: string): SeekTarget {
  const word = text.trim().toLowerCase();
  if (word === 'first' || word === 'new') return word;
  const sequence = parseInteger(text, { min: 1 });
  if (sequence.ok) return sequence.value;
  throw invalidField('position', `must be first, new or a sequence from 1, not ${quoted(text)}`);
}

async function seek(
  { fleet, print }: Connected,
  source: string,
  to: SeekTarget,
  reason?: string,
): Promise<void> {
  await fleet.seekSource(source, to, { reason });
  const next =
    typeof to === 'number'
      ? `sequence ${to}`
      : { first: "its stream's first message", new: 'new messages' }[to];
  print({ name: source, to }, () => `source ${source} continues with ${next}`);
}

async function remove({ fleet, shared, print }: Connected, source: string, reason?: string): Promise<void> {
  const { warnings = [] } = await fleet.removeSource(source, { reason });
  printWarnings(shared.isJson, warnings);
  print({ name: source, state: 'removed' }, () => `source ${source} is removed`);
}
