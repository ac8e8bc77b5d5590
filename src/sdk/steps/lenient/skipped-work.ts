/** The missing records whose followers the handler has begun. That shows that the code no longer has them in their place. */
import type { RecordedWork } from '../journal/history.ts';

/** False if I/O outside steps had led to the follower, which may therefore belong to another branch. */
const certainties = new WeakMap<RecordedWork, boolean>();

export function isSkipped(entry: RecordedWork): boolean {
  return certainties.get(entry) === true;
}

export function mayBeSkipped(entry: RecordedWork): boolean {
  return certainties.has(entry);
}

/** Call when the handler has begun this entry. */
export function markSkipped(begun: RecordedWork): void {
  let isCertain = true;
  for (let each = begun; each.cause?.state === 'unclaimed' && !isSkipped(each.cause); each = each.cause) {
    isCertain &&= !each.isUnprompted;
    certainties.set(each.cause, isCertain);
  }
}
