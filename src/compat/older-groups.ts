/**
 * Clients of releases 0.3.0 and 0.4.0 check the group of each task in a reply, and one with a character that they do not know would make
 * them reject a whole list. So they get such a task without its group.
 */
import { isRecord } from '../domain/base/fields.ts';
import { isWideGroup } from '../domain/limits/scope-names.ts';
import type { Headers } from '../ports.ts';
import { contentTypes } from '../wire/encoding/codec.ts';
import { CLIENT_FORMAT_HEADER } from '../wire/messages/headers.ts';

/** The operations whose replies have a task's options. */
export const showsGroups: ReadonlySet<string> = new Set(['task', 'tasks', 'failures', 'schedules']);
/** The fields of those replies that lead to a task. Users' values are in none of them. */
const holders = ['tasks', 'groups', 'example', 'schedules', 'task'];

/** Only our own clients send columns. */
export function groupsFor(headers: Headers, view: unknown): unknown {
  const isOlder =
    headers[CLIENT_FORMAT_HEADER] === undefined && headers['Content-Type'] === contentTypes.columns;
  return isOlder ? withoutWideGroups(view) : view;
}

function withoutWideGroups(view: unknown): unknown {
  if (Array.isArray(view)) return view.map(withoutWideGroups);
  if (!isRecord(view)) return view;
  let older = view;
  if (typeof view['group'] === 'string' && isWideGroup(view['group'])) {
    const { group: _, ...others } = view;
    older = others;
  }
  for (const name of holders) if (name in view) older = { ...older, [name]: withoutWideGroups(view[name]) };
  return older;
}
