/**
 * Writes the note with which a workflow suspends, and reads the names of its waits back. Stored notes outlive a release, so a wording
 * may be added here and never removed.
 *
 * A name may hold any text, also the words that end a name or begin the next wait. The writer adds a space before such words, and the
 * reader takes it away. Other names stand in the note as they are.
 */
import { firstCharacters } from '../../lib/cut-text.ts';
import { NOTE_LENGTH_MAX } from '../base/workflow-bounds.ts';

const WAITS_MAX = 5;

const FIRST_WORDS = String.raw`waits|sleeps|is cancelled|then continues|and \d`;
const AWAITED = String.raw`a message|an answer|an outcome|a child|\d+ children`;

const separator = new RegExp(`; (?=${FIRST_WORDS})`);
const ambiguous = new RegExp(`(;(?= +(?:${FIRST_WORDS}))|for(?= +(?:${AWAITED}))) `, 'g');
const spaced = new RegExp(`${ambiguous.source} `, 'g');
const nameBeforeTypes = new RegExp(`^waits at (.+?) for (?:${AWAITED})`, 's');
const wordings = [
  nameBeforeTypes,
  /^waits to try step (.+) again$/s,
  /^(?:sleeps at|waits for (?:room to open )?the vote) (.+)$/s,
];

const escaped = (text: string): string => text.replaceAll(ambiguous, '$& ');
/** Old stored notes have no added space, so a single one stays. */
const unescaped = (text: string): string => text.replaceAll(spaced, '$1 ');

/** What each kind of wait adds to the note. */
export const waitNotes = {
  sleep: (name: string) => `sleeps at ${escaped(name)}`,
  retry: (name: string) => `waits to try step ${escaped(name)} again`,
  vote: (name: string) => `waits for the vote ${escaped(name)}`,
  capacityForVote: (name: string) => `waits for room to open the vote ${escaped(name)}`,
  message: (name: string, types: 'any' | readonly string[]) =>
    `waits at ${escaped(name)} for a message${types === 'any' ? '' : ` of type ${escaped(types.join(' or '))}`}`,
  answer: (name: string) => `waits at ${escaped(name)} for an answer`,
  outcome: (name: string) => `waits at ${escaped(name)} for an outcome`,
  children: (name: string, tasks: readonly { readonly type: string }[]) => {
    const types = [...new Set(tasks.map(({ type }) => type))].join(', ');
    return `waits at ${escaped(name)} for ${tasks.length === 1 ? 'a child' : `${tasks.length} children`} of type ${types}`;
  },
  cancelled: 'is cancelled',
  replay: 'then continues its replay',
} as const;

/** Each `note` is one of `waitNotes`. */
export function noteOf(waits: readonly { readonly note: string }[]): string {
  const more = waits.length > WAITS_MAX ? [`and ${waits.length - WAITS_MAX} more`] : [];
  return firstCharacters(
    [...waits.slice(0, WAITS_MAX).map(({ note }) => note), ...more].join('; '),
    NOTE_LENGTH_MAX,
  );
}

/** The names that the note has in full. */
export function waitsIn(note: string): string[] {
  const [parts, names] = [note.split(separator), [] as string[]];
  for (const [index, part] of parts.entries()) {
    // The beginning of a name that was cut off could be the whole name of another step.
    const mayBeCut = index === parts.length - 1 && note.length >= NOTE_LENGTH_MAX - 1;
    for (const wording of mayBeCut ? [nameBeforeTypes] : wordings) {
      const name = wording.exec(part)?.[1];
      if (name !== undefined) names.push(unescaped(name));
    }
  }
  return names;
}

/** A `receive` that names the types of its messages. */
export interface TypedWait {
  readonly name: string;
  readonly types: readonly string[];
}

export function typedWaitsIn(note: string): TypedWait[] {
  return note.split(separator).flatMap((part) => {
    const [, name, types] = /^waits at (.+?) for a message of type (.+)$/s.exec(part) ?? [];
    return name === undefined || types === undefined
      ? []
      : { name: unescaped(name), types: unescaped(types).split(' or ') };
  });
}
