/** How much of a list one answer can carry. */
import { valueBytes } from '../../domain/bytes.ts';
import { encode } from '../../wire/codec.ts';
import type { Cut } from '../reads/cursor.ts';

/** Longest list in an answer. */
const ANSWER_BYTES_MAX = 524_288;
/** How much longer JSON can be than what `valueBytes` says: a control character takes six. */
const JSON_GROWTH_MAX = 6;

/** The first of them that one message can carry; who asks for more goes on from there. */
export const fitting: Cut = (items) => {
  if (valueBytes(items) * JSON_GROWTH_MAX < ANSWER_BYTES_MAX) return items;
  let bytes = 0;
  const count = items.findIndex((item) => {
    bytes += encode(item, 'json').length;
    return bytes > ANSWER_BYTES_MAX;
  });
  return items.slice(0, count === -1 ? items.length : Math.max(1, count));
};

/** An outcome without its result and its error, as JSON, at the most. */
const OUTCOME_BYTES = 200;

/** As `fitting`, without measuring what every outcome has. */
export function fittingOutcomes(outcomes: Readonly<Record<string, unknown>>[]): readonly object[] {
  let bytes = 0;
  for (const { result, error } of outcomes)
    bytes += OUTCOME_BYTES + JSON_GROWTH_MAX * (valueBytes(result) + valueBytes(error));
  return bytes < ANSWER_BYTES_MAX ? outcomes : fitting(outcomes);
}
