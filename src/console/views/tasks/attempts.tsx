/** A timeline of a task's attempts. A vertical line marks a change of leader. */
import type { Task, Term } from '../../api/shapes.ts';
import { useSize } from '../../parts/size.ts';
import { duration } from '../../parts/wording.ts';
import { useFetched } from '../../state/fetched.ts';
import { shownAt } from '../../state/shown.ts';
import { fitted, halfOf, timelineOf, type Timeline } from './timeline.ts';

export function Attempts({ task }: { readonly task: Task }) {
  return task.attempts.length === 0 ? null : <Line task={task} />;
}

function Line({ task }: { readonly task: Task }) {
  const terms = useFetched<{ readonly terms: readonly Term[] }>('election').data?.terms ?? [];
  const [box, { width }] = useSize<HTMLDivElement>();
  const last = task.attempts.at(-1);
  const now = shownAt.value;
  const isWaiting = task.ended_at === null && last !== undefined && last.ended_at !== null;
  return (
    <section class="region">
      <header>
        <h2>Attempts</h2>
        {isWaiting && (
          <span>
            {task.status === 'suspended' ? 'suspended' : 'waiting'} for {duration(now - last.ended_at)}
          </span>
        )}
      </header>
      <div ref={box}>
        {width > 0 && <Drawing line={timelineOf(task, { now, width, terms })} width={width} />}
      </div>
    </section>
  );
}

function Drawing({ line, width }: { readonly line: Timeline; readonly width: number }) {
  const { height, ticks, bars, wait, suspensions, leaders } = line;
  const foot = height - 20;
  const label = bars.map(({ agent, text }) => `${agent}: ${text}`).join('. ');
  return (
    <svg
      class="drawing"
      width={width}
      height={height}
      viewBox={`0 0 ${width} ${height}`}
      role="img"
      aria-label={label}
    >
      {ticks.map(({ x, text }) => (
        <g key={x}>
          <line class="grid" x1={x} x2={x} y1="14" y2={foot} />
          <text class="small" text-anchor="middle" x={Math.min(x, width - halfOf(text))} y={height - 4}>
            {text}
          </text>
        </g>
      ))}
      {leaders.map(({ x, text, isLeft }) => (
        <g key={x}>
          <line class="term" x1={x} x2={x} y1="8" y2={foot} />
          <text class="on" x={isLeft ? x - 6 : x + 6} y="14" text-anchor={isLeft ? 'end' : 'start'}>
            {text}
          </text>
        </g>
      ))}
      {bars.map(({ agent, x, y, width: length, isLost, text }) => (
        <g key={y}>
          <text x="0" y={y + 12}>
            {agent}
          </text>
          <rect class={isLost ? 'lost' : 'attempt'} x={x} y={y} width={length} height="16" rx="2" />
          <text class="small over" x={fitted(text, x, width)} y={y + 29}>
            {text}
          </text>
        </g>
      ))}
      {[...suspensions, ...(wait === null ? [] : [wait])].map(({ from, to, y }) => (
        <line key={`wait ${y}`} class="wait" x1={from} x2={to} y1={y} y2={y} />
      ))}
    </svg>
  );
}
