/** Layout of a task's attempts on a time axis: bars, labels and changes of leader. Lengths are in pixels. */
import type { Task, Term } from '../../api/shapes.ts';
import { placeIn, ticksOf } from '../../parts/axis.ts';
import { duration } from '../../parts/wording.ts';

export interface Timeline {
  readonly height: number;
  readonly ticks: readonly { readonly x: number; readonly text: string }[];
  readonly bars: readonly Bar[];
  /** The wait since the last attempt ended, or null if the task is running or has ended. */
  readonly wait: { readonly from: number; readonly to: number; readonly y: number } | null;
  /** The time from each suspension to the next attempt. */
  readonly suspensions: readonly NonNullable<Timeline['wait']>[];
  readonly leaders: readonly { readonly x: number; readonly text: string; readonly isLeft: boolean }[];
}

interface Bar {
  readonly agent: string;
  readonly x: number;
  readonly y: number;
  readonly width: number;
  readonly isLost: boolean;
  readonly text: string;
}

export interface TimelineFrame {
  readonly now: number;
  readonly width: number;
  readonly terms: readonly Term[];
}

/** Left margin for the agents' names. */
const LEFT = 92;
const TOP = 20;
const ROW = 44;
const AXIS = 20;
const BAR_MIN = 2;
const TICKS_MAX = 4;
/** Approximate width of a letter in the small font. */
const LETTER = 5.6;

const bad = ['failed', 'timedOut', 'lost'];

export function timelineOf(
  task: Pick<Task, 'attempts' | 'ended_at'>,
  { now, width, terms }: TimelineFrame,
): Timeline {
  const { attempts } = task;
  const from = attempts[0]?.assigned_at ?? now;
  const to = Math.max(task.ended_at ?? now, from + 1);
  const place = placeIn({ from, to }, { left: LEFT, right: width });
  const bars = attempts.map((attempt, index): Bar => {
    const x = place(attempt.assigned_at);
    const text = textOf(attempt, now);
    return {
      agent: attempt.agent,
      x,
      y: TOP + index * ROW,
      width: Math.max(BAR_MIN, place(attempt.ended_at ?? to) - x),
      isLost: attempt.end !== null && bad.includes(attempt.end),
      text,
    };
  });
  const last = attempts.at(-1);
  const hasToWait = task.ended_at === null && last !== undefined && last.ended_at !== null;
  return {
    height: TOP + attempts.length * ROW + AXIS,
    ticks: ticksOf({ from, to }, TICKS_MAX).map(({ at, text }) => ({ x: place(at), text })),
    bars,
    wait: hasToWait
      ? { from: place(last.ended_at) + 6, to: width, y: TOP + (attempts.length - 1) * ROW + 8 }
      : null,
    suspensions: attempts.flatMap(({ end, ended_at: endedAt }, index) => {
      const until = attempts[index + 1]?.assigned_at ?? task.ended_at;
      if (end !== 'suspended' || endedAt === null || until === null) return [];
      const line = { from: place(endedAt) + 6, to: place(until), y: TOP + index * ROW + 8 };
      return line.to > line.from ? [line] : [];
    }),
    leaders: terms
      .filter(({ started_at: at }) => at > from && at < to)
      .map(({ started_at: at, leader }) => ({
        x: place(at),
        text: `${leader} leads`,
        isLeft: place(at) + 8 + (leader.length + 6) * LETTER > width,
      })),
  };
}

/** Shifts a label left as far as needed to end before the right edge. */
export function fitted(text: string, x: number, width: number): number {
  return Math.max(0, Math.min(x, width - text.length * LETTER));
}

/** Half the width of a label. */
export function halfOf(text: string): number {
  return (text.length * LETTER) / 2;
}

function textOf(
  {
    agent,
    attempt,
    end,
    error,
    blame,
    started_at: startedAt,
    ended_at: endedAt,
    assigned_at: at,
  }: Task['attempts'][number],
  now: number,
): string {
  if (end === null || endedAt === null)
    return `attempt ${attempt} ${startedAt === null ? 'assigned' : `running for ${duration(now - startedAt, true)}`}`;
  const word = end === 'timedOut' ? 'timed out' : end;
  const why =
    error === null ? ` after ${duration(endedAt - at)}` : `: ${error.message.replace(`agent ${agent} `, '')}`;
  return `attempt ${attempt} ${word}${blame?.step === undefined ? '' : ` in ${blame.step}`}${why}`;
}
