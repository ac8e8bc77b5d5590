/** The filters of the event history that the command and the HTTP API share. */
import { invalidField } from '../../domain/base/errors.ts';
import { parsedOrThrow } from '../../domain/base/parsed.ts';
import { parseLocalTime, type LocalNow } from '../../lib/parse/local-time.ts';
import { rangeAround } from './landmarks.ts';

export const EVENTS = 100;
export const EVENTS_MAX = 1_000;
export const SEARCH_MAX = 255;

export interface TypedRange {
  readonly around?: string;
  readonly since?: string;
  readonly until?: string;
}

/** Throws `INVALID`. */
export function rangeOf(
  { around, since, until }: TypedRange,
  local: LocalNow,
): { readonly since?: number; readonly until?: number } {
  const timeOf = (field: string, text: string): number => parsedOrThrow(field, parseLocalTime(text, local));
  if (around !== undefined && (since ?? until) !== undefined)
    throw invalidField('around', 'cannot be combined with since or until');
  if (around !== undefined) return rangeAround(timeOf('around', around));
  const from = since === undefined ? undefined : timeOf('since', since);
  const to = until === undefined ? undefined : timeOf('until', until);
  if (from !== undefined && to !== undefined && to < from)
    throw invalidField('until', 'must not be before since; a time without a day is its latest occurrence');
  return { ...(from === undefined ? {} : { since: from }), ...(to === undefined ? {} : { until: to }) };
}
