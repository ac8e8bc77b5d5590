/**
 * Shows a suspended task as `scheduled` to clients of release 0.2.0. Their MCP server rejects a status that it does not know, and their
 * programs may add up the open statuses that they know.
 */
import { isRecord } from '../domain/base/fields.ts';
import type { Headers } from '../ports.ts';
import { contentTypes } from '../wire/encoding/codec.ts';
import { MAX_PAYLOAD_HEADER } from '../wire/messages/headers.ts';

/** Only our own clients send columns, and those of later releases always send this header. */
export function isOlderClient(headers: Headers): boolean {
  return headers[MAX_PAYLOAD_HEADER] === undefined && headers['Content-Type'] === contentTypes.columns;
}

/** Converts the reply to `task`, `tasks`, `explain`, `outcomes` or `status`. Users' values are left as they are. */
export function withoutSuspended(view: unknown): unknown {
  if (Array.isArray(view)) return view.map(withoutSuspended);
  if (!isRecord(view)) return view;
  const older: Record<string, unknown> = { ...view };
  if (view['status'] === 'suspended') older['status'] = 'scheduled';
  for (const name of ['tasks', 'outcomes']) if (name in view) older[name] = withoutSuspended(view[name]);
  if (isRecord(view['byStatus']) && 'suspended' in view['byStatus']) {
    const { suspended, ...counts } = view['byStatus'] as Record<'suspended' | 'scheduled', number>;
    older['byStatus'] = { ...counts, scheduled: counts.scheduled + suspended };
  }
  return older;
}
