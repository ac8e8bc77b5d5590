/** Words the progress of a source, for the status and for explanations. */
import { grouped } from './grouped.ts';

interface SourceProgress {
  readonly state: string;
  readonly stream: string | null;
  readonly position: number | null;
  readonly lag: number | null;
  readonly refused: number;
  readonly skipped?: number;
}

/** `reading, at sequence 1200 of DEVICES, 3 messages behind, 1 refused` */
export function sourceText({ state, stream, position, lag, refused, skipped }: SourceProgress): string {
  const parts = [
    state,
    position === null ? 'no position yet' : `at sequence ${position} of ${stream ?? 'its stream'}`,
  ];
  if (lag !== null)
    parts.push(lag === 0 ? 'caught up' : `${grouped(lag)} ${lag === 1 ? 'message' : 'messages'} behind`);
  if (refused > 0) parts.push(`${grouped(refused)} refused`);
  if (skipped !== undefined) parts.push(`${grouped(skipped)} skipped`);
  return parts.join(', ');
}
