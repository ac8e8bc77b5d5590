/**
 * Short digests of the types and payloads of a call's children. Results are matched by position, so a replay must notice a list that is
 * in another order. A payload that merely differs is allowed: it may hold a time, or a field that a deployment added.
 */
import { createHash } from 'node:crypto';
import type { TaskInput } from '../tasks/task.ts';

/** The digests are written again with every round of children. */
const DIGESTED_MAX = 2_000;
const TYPE_LENGTH = 4;
const PAYLOAD_LENGTH = 8;
const LENGTH = TYPE_LENGTH + PAYLOAD_LENGTH;

export function digestsOf(tasks: readonly TaskInput[]): string {
  const types = new Map<string, string>();
  const digests = tasks.slice(0, DIGESTED_MAX).map(({ type, payload = null, target = null, name = null }) => {
    if (!types.has(type)) types.set(type, digestOf(type, TYPE_LENGTH));
    // A single child has no other position.
    return `${types.get(type) ?? ''}${tasks.length === 1 ? '' : digestOf([payload, target, name], PAYLOAD_LENGTH)}`;
  });
  return digests.join('');
}

/** What has changed about the list, or null. */
export function changeIn(recorded: string, tasks: readonly TaskInput[]): string | null {
  const current = digestsOf(tasks);
  if (current === recorded) return null;
  const listOf = (text: string): string[] => text.match(new RegExp(`.{1,${LENGTH}}`, 'g')) ?? [];
  const before = listOf(recorded);
  const positions = new Map(before.map((digest, i) => [digest, i]));
  for (const [i, digest] of listOf(current).entries()) {
    if (digest === before[i]) continue;
    if (digest.slice(0, TYPE_LENGTH) !== before[i]?.slice(0, TYPE_LENGTH))
      return `a task of type ${tasks[i]?.type ?? ''} at position ${i}, where it had another type`;
    if (positions.has(digest))
      return `the payload at position ${i} that it had at position ${positions.get(digest) ?? 0}`;
  }
  return null;
}

function digestOf(value: unknown, length: number): string {
  const text = JSON.stringify(value, (_, each: unknown) =>
    typeof each === 'bigint' ? String(each) : each instanceof Map || each instanceof Set ? [...each] : each,
  );
  return createHash('sha1').update(text).digest('base64url').slice(0, length);
}
