/** The kinds of events that a fleet publishes, and the patterns that subscribers use to select them. */
import { invalidField } from '../../domain/base/errors.ts';
import { eventTable } from '../../domain/fleet/event-table.ts';
import { unknownText } from '../validation/unknown-name.ts';
import { DELETED, DEPLOYED, RESTORED } from './landmarks.ts';

/** It follows the `task.saved` that has stored the transition. */
export const TRANSITIONED = 'task.transitioned';

type PublishedKind = NonNullable<(typeof eventTable)[keyof typeof eventTable]['kind']>;
export type EventKind = PublishedKind | 'recovery.completed' | typeof TRANSITIONED;
export const eventKinds: readonly EventKind[] = [
  ...Object.values(eventTable).flatMap(({ kind }) => kind ?? []),
  'recovery.completed',
  TRANSITIONED,
];
type Family<Kind> = Kind extends `${infer Name}.${string}` ? Name : never;
type Happening<Kind> = Kind extends `${string}.${infer Name}` ? Name : never;

/** One kind, a whole family (`task.*`), one event of every family (`*.died`), or everything (`>`). */
export type EventPattern =
  | EventKind
  | `${Family<EventKind>}.${'*' | '>'}`
  | `*.${Happening<EventKind>}`
  | '>';

/** Throws `INVALID`, with a suggestion, for a pattern that matches no kind. */
export function eventPatternOf(text: string, field = 'kind'): EventPattern {
  return patternAmong(eventKinds, text, field) as EventPattern;
}

/** Like `eventPatternOf`, for the history, which has no transitions, but deployments, deletions and restores. */
export function historyPatternOf(text: string, field = 'kind'): string {
  return patternAmong(
    [...eventKinds.filter((kind) => kind !== TRANSITIONED), DEPLOYED, DELETED, RESTORED],
    text,
    field,
  );
}

function patternAmong(kinds: readonly string[], text: string, field: string): string {
  if (typeof text !== 'string' || !/^(>|([A-Za-z]+|\*)(\.([A-Za-z]+|\*))*(\.>)?)$/.test(text))
    throw invalidField(field, 'must be like task.completed, task.> or >');
  const problem = unknownKind(text, kinds);
  if (problem !== null) throw invalidField(field, problem);
  return text;
}

/** The error text for a pattern that matches none of these kinds, or null if it matches one. */
export function unknownKind(pattern: string, kinds: readonly string[]): string | null {
  if (kinds.some((kind) => fitsKind(pattern, kind))) return null;
  const families = kinds.map((kind) => kind.replace(/\..*/, '.*'));
  return `${pattern} ${unknownText(pattern, [...kinds, ...families])}`;
}

/** Matches like a NATS subject with wildcards. */
export function fitsKind(pattern: string, kind: string): boolean {
  const [wanted, tokens] = [pattern.split('.'), kind.split('.')];
  const isToken = (each: string, i: number): boolean => each === '*' || each === tokens[i];
  if (wanted.at(-1) === '>') return tokens.length >= wanted.length && wanted.slice(0, -1).every(isToken);
  return tokens.length === wanted.length && wanted.every(isToken);
}
