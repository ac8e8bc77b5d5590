/** The kinds of events that a fleet tells of what it has committed, and the patterns by which listeners choose them. */
import { invalidField } from '../domain/model/errors.ts';
import { eventTable } from '../domain/model/events.ts';
import { unknownText } from './unknown-name.ts';

type PublishedKind = NonNullable<(typeof eventTable)[keyof typeof eventTable]['kind']>;
export type EventKind = PublishedKind | 'recovery.completed';
export const eventKinds: readonly EventKind[] = [
  ...Object.values(eventTable).flatMap(({ kind }) => kind ?? []),
  'recovery.completed',
];
type Family<Kind> = Kind extends `${infer Name}.${string}` ? Name : never;
type Happening<Kind> = Kind extends `${string}.${infer Name}` ? Name : never;

/** A kind, all of a family (`task.*`), the same of every family (`*.died`), or everything (`>`). */
export type EventPattern =
  | EventKind
  | `${Family<EventKind>}.${'*' | '>'}`
  | `*.${Happening<EventKind>}`
  | '>';

/** Throws `INVALID` for a pattern that no event fits, with the one that was probably meant. */
export function eventPatternOf(text: string): EventPattern {
  if (typeof text !== 'string' || !/^(>|([A-Za-z]+|\*)(\.([A-Za-z]+|\*))*(\.>)?)$/.test(text))
    throw invalidField('kind', 'must be like task.completed, task.> or >');
  const problem = unknownKind(text, eventKinds);
  if (problem !== null) throw invalidField('kind', problem);
  return text as EventPattern;
}

/** What is wrong with a pattern that none of these kinds fits; null: one does. */
export function unknownKind(pattern: string, kinds: readonly string[]): string | null {
  if (kinds.some((kind) => fitsKind(pattern, kind))) return null;
  const families = kinds.map((kind) => kind.replace(/\..*/, '.*'));
  return `${pattern} ${unknownText(pattern, [...kinds, ...families])}`;
}

/** As NATS matches subjects. */
export function fitsKind(pattern: string, kind: string): boolean {
  const [wanted, tokens] = [pattern.split('.'), kind.split('.')];
  const isToken = (each: string, i: number): boolean => each === '*' || each === tokens[i];
  if (wanted.at(-1) === '>') return tokens.length >= wanted.length && wanted.slice(0, -1).every(isToken);
  return tokens.length === wanted.length && wanted.every(isToken);
}
