/**
 * Whether an agent can receive a task. Every NATS server has its own `max_payload`, and a leaf node drops its link to the
 * hub when a larger message arrives over it.
 */
import { utf8Length } from '../../../lib/utf8-length.ts';
import type { TaskSpec } from '../../base/events.ts';
import { bytesInMessage } from '../../base/sizes.ts';
import type { Member } from '../../base/state.ts';
import { isStub, type LargeValue, type NoValue } from '../../base/stored-value.ts';
import { carriedBytes } from '../../base/carried.ts';

/** Every agent is assumed to receive this much, also before its first heartbeat has said how much. */
export const RECEIVABLE_BYTES = 8_192;
/** Sizes are rounded up to this, because tasks of each size wait in a queue of their own. */
const STEP_BYTES = 4_096;
/** A UTF-16 unit takes at most three bytes in UTF-8, and six when JSON escapes it. */
const UTF8_BYTES_MAX = 3;
const ESCAPED_BYTES_MAX = 6;

/** The `max_payload` that a member announced; Infinity if its heartbeats name none, null before the first. */
export type MaxPayloadOf = (member: Member) => number | null;

/** The `max_payload` needed to receive this task, or 0 if any will do. */
export function maxPayloadFor(
  {
    payload,
    target,
    options,
    failure,
  }: Partial<Pick<TaskSpec, 'payload' | 'target' | 'options' | 'failure'>>,
  addedTags?: readonly string[],
): number {
  // A large value is fetched in parts.
  if (typeof payload !== 'string' && !isStub(payload)) {
    payload satisfies LargeValue | NoValue;
    return 0;
  }
  const otherBytes =
    bytesInMessage.loneAssignment +
    (options === undefined ? 0 : optionsBytes(options)) +
    ((addedTags ?? failure) === undefined ? 0 : jsonBytes(addedTags) + jsonBytes(failure)) +
    ESCAPED_BYTES_MAX * (target?.length ?? 0);
  if (!isStub(payload) && UTF8_BYTES_MAX * payload.length + otherBytes <= RECEIVABLE_BYTES) return 0;
  const bytes = (isStub(payload) ? payload.bytes : utf8Length(payload)) + otherBytes;
  return bytes <= RECEIVABLE_BYTES ? 0 : Math.ceil(bytes / STEP_BYTES) * STEP_BYTES;
}

function optionsBytes(options: NonNullable<TaskSpec['options']>): number {
  return (
    jsonBytes(options.group) +
    jsonBytes(options.tags) +
    carriedBytes(options) +
    jsonBytes(options.inputMarks) +
    ESCAPED_BYTES_MAX * ((options.tracestate?.length ?? 0) + (options.name?.length ?? 0))
  );
}

function jsonBytes(value: string | object | undefined): number {
  return value === undefined ? 0 : utf8Length(JSON.stringify(value));
}
