/** The rules that keep a steady load steady: bases, the pace of compaction, the notice before a drop, and the limits on waking. */
import { of, type Mutant, type Tests } from './mutant.ts';

const bases = (title: string): Tests => of('simulation/cold/stored-bases', title);
const plans = (title: string): Tests => of('unit/values/compaction', title);
const waking = (title: string): Tests => of('simulation/cold/waking-limits', title);
const notices = (title: string): Tests => of('simulation/values/stream-notice', title);
const notice = 'src/runtime/leader/values/drop-notice.ts';
const compaction = 'src/domain/values/compaction.ts';
const limits = 'src/domain/capacity/waking-limits.ts';

const rows: readonly Omit<Mutant, 'rule'>[] = [
  {
    breaks: 'an edit of a base forgets the earlier ones',
    file: 'src/domain/values/base-edits.ts',
    find: 'earlier === undefined ? next : composed(earlier, next)',
    replace: 'next',
    tests: bases('looks the same to every reader, awake or cold'),
  },
  {
    breaks: 'a new base lacks the edit of the old one',
    file: 'src/runtime/leader/values/plan-segments.ts',
    find: 'resolved(value, new Map([[id, base]]))',
    replace: 'base',
    tests: bases('gets a new base once its edit has cost as much, or most of it is replaced'),
  },
  {
    breaks: 'a base is recorded for a task that has woken meanwhile',
    file: 'src/domain/cold/departures.ts',
    find: "each.kind === 'core' || isBase(each)",
    replace: "each.kind === 'core'",
    tests: bases('that gets an event while its new base is being written keeps that event'),
  },
  {
    breaks: 'compaction counts messages instead of bytes',
    file: compaction,
    find: 'gain += garbage - (source === undefined ? 0 : copiedBytesOf(source));',
    replace: 'gain += garbage - (source === undefined ? 0 : 1);',
    tests: plans('compaction when many tiny messages lie behind a large one'),
  },
  {
    breaks: 'copies take the room of writers',
    file: compaction,
    find: 'Math.min(fillMax - bytes, roundBytesOf(facts, recordBytes))',
    replace: 'roundBytesOf(facts, recordBytes)',
    tests: plans('is never refused at the bound for a churn of 0.06'),
  },
  {
    breaks: 'compaction waits until garbage equals the live data',
    file: compaction,
    find: 'isPressed(input, unreleased, garbage)\n',
    replace: 'garbage < 0\n',
    tests: plans('is never refused at the bound for a churn of 0.06'),
  },
  {
    breaks: 'the rate of writing makes history give way',
    file: 'src/runtime/leader/values/collector.ts',
    find: 'hasDroppedAll && notice.allowsDrops(wanted.length > 0))\n        trimmer.trimSegments(context, streamShares.logs * bytesMax',
    replace:
      'hasDroppedAll)\n        trimmer.trimSegments(context, streamShares.logs * bytesMax - 4 * this.#keeper.usage.churn',
    tests: notices('a busy actor with a large state costs its neighbours nothing'),
  },
  {
    breaks: 'ended tasks are dropped as soon as the fleet is degraded',
    file: notice,
    find: ' && clock.now() >= since + (isRefusing ? SHORT_NOTICE_MS : NOTICE_MS)',
    replace: ' && (isRefusing || clock.now() >= since)',
    tests: notices('comes 30 s before the first drop, although one value passes all thresholds'),
  },
  {
    breaks: 'ended tasks are dropped before a heartbeat has carried the notice',
    file: notice,
    find: 'return isPublished &&',
    replace: 'return (isPublished || isRefusing || since > 0) &&',
    tests: notices('is in a heartbeat before the first drop, however rare those are'),
  },
  {
    breaks: 'ended tasks are dropped for uploads that never arrive',
    file: 'src/runtime/leader/values/uploads.ts',
    find: 'each.value?.bytes ?? 0',
    replace: 'each.bytes',
    tests: notices('a burst of uploads that never finish drops nothing'),
  },
  {
    breaks: 'history gives way to idle tasks that only wait for a purge',
    file: 'src/runtime/leader/values/leader-values.ts',
    find: '? this.#mover.idleBytes',
    replace: '? 0',
    tests: notices('beside many that wake, whose callers wait'),
  },
  {
    breaks: 'a short tail gives way as soon as a long one',
    file: 'src/runtime/leader/values/log-trimmer.ts',
    find: 'bytes >= TAIL_BYTES ?',
    replace: 'bytes >= 0 * TAIL_BYTES ?',
    tests: notices('beside a busy one'),
  },
  {
    breaks: 'messages wake cold tasks until the fleet is full',
    file: limits,
    find: 'if (!isHeld && !isReserveLow(fleet))',
    replace: 'if (!isReserveLow(fleet))',
    tests: waking('while the stream awaits the grace, senders wait and the rest of the fleet works'),
  },
  {
    breaks: 'recalls have no bound',
    file: limits,
    find: 'backlog.isStreamFull && reserveUseOf(fleet) < LAST_RECALLS_SHARE',
    replace: 'backlog.isStreamFull',
    tests: waking('a stream that is full of live data keeps memory within its reserve: 150 messages at once'),
  },
];

export const steadyLoad: readonly Mutant[] = rows.map((row) => ({ rule: 'steady load', ...row }));
