/**
 * Up to format 10, a suspension has only a note, from which the names of its waits are read back. An agent that sends no list of waits
 * still relies on that. Old entries replay through these functions, so their results never change.
 *
 * A name may hold any text, also the words that end a name or begin the next wait. The writer adds a space before such words, and the
 * reader takes it away. Other names stand in the note as they are.
 */
import { NOTE_LENGTH_MAX } from '../domain/base/workflow-bounds.ts';
import { noteOfWaits, WAITS_SHOWN, type WaitList } from '../domain/workflows/waits.ts';

const FIRST_WORDS = String.raw`waits|sleeps|is cancelled|then continues|and \d`;
const AWAITED = String.raw`a message|an answer|an outcome|a child|\d+ children`;

const separator = new RegExp(`; (?=${FIRST_WORDS})`);
const ambiguous = new RegExp(`(;(?= +(?:${FIRST_WORDS}))|for(?= +(?:${AWAITED}))) `, 'g');
const spaced = new RegExp(`${ambiguous.source} `, 'g');
const nameBeforeTypes = new RegExp(`^waits at (.+?) for (?:${AWAITED})`, 's');
/** Part of every wording. The note of an idle actor has none, and is read at each move and recall. */
const beforeAName = / (?:at|step|vote) /;
const wordings = [
  nameBeforeTypes,
  /^waits to try step (.+) again$/s,
  /^(?:sleeps at|waits for (?:room to open )?the vote) (.+)$/s,
];

const escaped = (text: string): string => text.replaceAll(ambiguous, '$& ');
/** Old stored notes have no added space, so a single one stays. */
const unescaped = (text: string): string => text.replaceAll(spaced, '$1 ');

/** What stands for the list in format 10. */
export function noteInPlaceOf({ waits, unlistedWaits }: WaitList): string {
  const spacedWaits = waits.map((wait, index) => {
    const { kind, name = '', types } = wait;
    if (index >= WAITS_SHOWN) return wait;
    return {
      ...wait,
      name: escaped(name),
      ...(kind === 'message' && types && { types: types.map(escaped) }),
    };
  });
  return noteOfWaits({ waits: spacedWaits, unlistedWaits });
}

/** Whether the note may lack some of its task's waits. */
export function isCutNote(note: string): boolean {
  return note.length >= NOTE_LENGTH_MAX - 1 || /; and \d+ more$/.test(note);
}

/** The names that the note has in full. */
export function namesInNote(note: string): string[] {
  if (!beforeAName.test(note)) return [];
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

/** The `receive`s that name the types of their messages. */
export function typedWaitsInNote(note: string): { name: string; types: string[] }[] {
  return note.split(separator).flatMap((part) => {
    const [, name, types] = /^waits at (.+?) for a message of type (.+)$/s.exec(part) ?? [];
    return name === undefined || types === undefined
      ? []
      : { name: unescaped(name), types: unescaped(types).split(' or ') };
  });
}
