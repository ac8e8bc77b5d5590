/** Words the progress of a source, for the status and for explanations. */
import { counted } from './counted.ts';
import { grouped } from './grouped.ts';
import { sumOf } from './sum.ts';

interface MissedSequences {
  readonly version: number;
  readonly first: number;
  readonly last: number;
}

interface SourceProgress {
  readonly state: string;
  readonly stream: string | null;
  readonly position: number | null;
  readonly lag: number | null;
  readonly refused: number;
  readonly skipped?: number;
  readonly passed?: readonly { readonly count: number }[] | undefined;
  readonly lost?: readonly { readonly count: number }[] | undefined;
  readonly missed?: readonly MissedSequences[] | undefined;
}

/** `reading, at sequence 1200 of DEVICES, 3 messages behind, 1 refused` */
export function sourceText({
  state,
  stream,
  position,
  lag,
  refused,
  skipped,
  passed,
  lost,
  missed = [],
}: SourceProgress): string {
  const parts = [
    state,
    position === null ? 'no position yet' : `at sequence ${position} of ${stream ?? 'its stream'}`,
  ];
  if (lag !== null)
    parts.push(lag === 0 ? 'caught up' : `${grouped(lag)} ${lag === 1 ? 'message' : 'messages'} behind`);
  if (refused > 0) parts.push(`${grouped(refused)} refused`);
  if (skipped !== undefined) parts.push(`${grouped(skipped)} skipped`);
  if (passed !== undefined)
    parts.push(
      `${grouped(sumOf(passed, ({ count }) => count))} passed for ${counted(passed.length, 'recipient')}`,
    );
  if (lost !== undefined) parts.push(`${grouped(sumOf(lost, ({ count }) => count))} lost`);
  return [...parts, ...missed.map(missedText)].join(', ');
}

export function missedText({ version, first, last }: MissedSequences): string {
  return `version ${version} has missed ${first === last ? `sequence ${first}` : `sequences ${first} to ${last}`}`;
}
