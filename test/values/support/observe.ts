/** Describes what has arrived of a sample, and what the ledger has stored for it. */
import { inspect, types } from 'node:util';
import { inflateRawSync } from 'node:zlib';
import { behind, flattened } from '../../../src/values/placeholders.ts';
import { marksAfter, withoutMarks } from '../../../src/wire/encoding/marked-text.ts';

const printed = (value) => inspect(value, { depth: null, showHidden: Array.isArray(value) });

/** A cell of the tables. It reads no part that was left out, which would fail the task. */
export function cellOf(arrived, sample): string {
  if (types.isProxy(arrived)) return 'json' in behind(arrived) ? 'comparable' : 'left out';
  if (arrived instanceof Response) return arrived.status === sample.status ? 'without body' : 'wrong';
  if (printed(arrived) === printed(sample)) return 'kept';
  if (arrived instanceof Error) return 'with JSON fields';
  if (flattened.has(arrived)) return 'its fields';
  if (Object.values(arrived ?? {}).some(types.isProxy)) return 'left out';
  return `\`${JSON.stringify(arrived)}\``;
}

/** The texts in these events that contain `wanted`. Marks in white space are spelled out. */
export function storedTextsIn(events, wanted = '"sample"'): string[] {
  if (typeof events === 'object' && events !== null)
    return Object.values(events).flatMap((each) => storedTextsIn(each, wanted));
  if (typeof events !== 'string') return [];
  const packed = marksAfter(events);
  const marks = packed?.match(/^[^[]/)
    ? `deflated ${inflateRawSync(Buffer.from(packed, 'base64')).toString()}`
    : packed;
  const text = marks === undefined ? events : `${withoutMarks(events)} + ${marks}`;
  return text.includes(wanted) ? [stable(text)] : [];
}

/** Without the times of timers, and the members of `Response`, which depend on the version of Node. */
function stable(text: string): string {
  return text.replace(/,"timers":.*/, '…').replaceAll(/("\[object Response\]")[^\]]*/g, '$1,…');
}
