/** The words for a divergence, which the command, the console and the fleet's health share. */
import { shellQuoted } from '../../lib/suggestions.ts';
import type { NamedOperation } from '../workflows/workflows-model.ts';

interface Departure {
  readonly message: string;
  readonly expected?: NamedOperation | null | undefined;
  readonly instead?: NamedOperation | null | undefined;
}

export function operationText({ kind, name }: NamedOperation): string {
  return kind === undefined ? name : `${kind} ${name}`;
}

/** Where the replay left the records. */
export function departureText({ message, expected = null, instead = null }: Departure): string {
  if (expected === null) return message;
  if (instead !== null && operationText(instead) === operationText(expected))
    return `${operationText(expected)} no longer matches its record`;
  const rest = instead === null ? 'the handler ended or stalled' : `${operationText(instead)} began instead`;
  return `the replay did not reach ${operationText(expected)}: ${rest}`;
}

/** The most common remedy comes first. Code and commands are in backticks. */
export function remediesFor(id: string, { expected = null }: Pick<Departure, 'expected'>): string[] {
  const from = expected === null ? 'STEP' : shellQuoted(expected.name);
  return [
    'roll back or fix the code, and the task goes on by itself',
    "if the change is harmless and the type has `replay: 'strict'`, list the names that it adds or removes in `changed`",
    'keep the old handler beside the new one, and give the new one a higher `version`',
    `forget the records from there on, and repeat their work: \`conclave retry ${id} --from ${from}\``,
  ];
}
